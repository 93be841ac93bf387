package import Addresses
import TextFormats

extension ServerConfiguration {
    package struct Encryption: Sendable, Equatable {
        package enum KeySource: String, Sendable, CaseIterable { case keyring, vault }

        /// Of which the master keys are made: the present one, then earlier ones. Empty: none are given.
        package var secrets: [String]
        package var allowsCustomerKeysWithoutTLS: Bool
        /// As it was when the configuration was loaded.
        package var keyring: KeyringFile?
        package var vault: Vault?
        /// Nil: the keyring's first key, or else the built-in one.
        package var defaultKey: String?
        /// Whose key is used if both have one of a name.
        package var preferred: KeySource

        init(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
            let master = section.optional("master_key_file", .file(SecretFile.init), environment: "RUSTFS_MASTER_KEY_FILE")
            reader.warnOfPlaceholder(in: master)
            secrets = master?.value.secrets ?? []
            let plain = section.value(
                "allow_sse_c_without_tls", .truth, default: false, environment: "RUSTFS_ALLOW_SSE_C_WITHOUT_TLS")
            allowsCustomerKeysWithoutTLS = plain.value
            keyring = section.optional("keyring_file", .file(KeyringFile.init), environment: "RUSTFS_KEYRING_FILE")?.value
            let name = section.optional("default_key", .keyName, environment: "RUSTFS_DEFAULT_KEY")
            defaultKey = name?.value
            let prefer = section.value("prefer", .choice(), default: KeySource.keyring)
            preferred = prefer.value
            vault = section.optionalSection("vault") { Vault(reading: $0, reader) } ?? nil

            if reader.hasError(around: section.path) { return }
            if vault == nil {
                if preferred == .vault { reader.report(about: prefer, "requires encryption.vault") }
                if let name, keyring?.keys.contains(where: { $0.name == name.value }) != true {
                    reader.report(about: name, "must name a key in encryption.keyring_file or encryption.vault")
                }
            } else if keyring == nil, name == nil {
                reader.report(at: section.origin, key: "encryption.default_key", "must name one of Vault's transit keys")
            }
        }
    }

    /// Vault's transit engine.
    package struct Vault: Sendable, Equatable {
        package var url: ServiceURL
        package var tokenFile: String
        package var mount: String
        package var namespace: String?
        /// PEM; nil: the system's authorities.
        package var authorityFile: String?
        package var timeoutSeconds: Int

        /// Nil: a problem was reported.
        init?(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
            let url = section.required("url", .url)
            if let url, url.value.target != "/" { reader.report(about: url, "must not have a path or a query") }
            let token = section.required("token_file", .path)
            // An agent writes it only once Vault is up, and the node has to start without Vault.
            if let token {
                do throws(ValueProblem) { _ = try CredentialFile.vaultToken(token.value) } catch {
                    reader.report(.warning, about: token, error.message)
                }
            }
            mount = section.value("mount", .vaultPath, default: "transit").value
            namespace = section.optional("namespace", .vaultPath)?.value
            let authority = section.optional("ca_file", .path)
            if let authority { reader.checkReadable(authority) }
            authorityFile = authority?.value
            timeoutSeconds = section.value("timeout_seconds", .duration(1...60, in: .seconds), default: 3).value
            guard let url, let token else { return nil }
            (self.url, tokenFile) = (url.value, token.value)
        }
    }
}

extension ValueType<String> {
    fileprivate static var keyName: Self {
        text("name") { (text) throws(ValueProblem) in
            guard KeyringFile.isName(text) else { throw ValueProblem("is not the name of a key: \(KeyringFile.nameRule)") }
        }
    }

    /// Vault prints them with a slash at the end.
    fileprivate static var vaultPath: Self {
        text().then { (text) throws(ValueProblem) in
            let segments = text.split(separator: "/")
            guard !segments.isEmpty, segments.allSatisfy({ KeyringFile.isName($0) }) else {
                throw ValueProblem("is '\(text.printable)'; it must be names separated by '/', and \(KeyringFile.nameRule)")
            }
            return segments.joined(separator: "/")
        }
    }
}
