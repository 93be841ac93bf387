import Addresses

/// The `admin` section as read, before the checks that need several keys at once.
struct AdminKeys {
    typealias Admin = ServerConfiguration.Admin

    var address: Located<NetworkAddress>
    var hosts: [Located<String>]
    var token: Located<String>?
    var tokenFile: Located<CredentialFile>?
    var metricsToken: Located<String>?
    var metricsTokenFile: Located<CredentialFile>?
    var tls: (certificate: Located<String>?, key: Located<String>?, clientAuthority: Located<String>?)?

    init(reading section: ConfigurationSection) {
        address = section.value(
            "address", .listenAddress, default: NetworkAddress(host: "127.0.0.1", port: 9100),
            environment: "RUSTFS_ADMIN_ADDRESS", flag: "--admin-address")
        hosts = section.values("hosts", .domain, environment: "RUSTFS_ADMIN_HOSTS")
        token = section.optional("token", .adminToken, environment: "RUSTFS_ADMIN_TOKEN")
        tokenFile = section.optional("token_file", .file(CredentialFile.adminToken), environment: "RUSTFS_ADMIN_TOKEN_FILE")
        metricsToken = section.optional("metrics_token", .adminToken, environment: "RUSTFS_ADMIN_METRICS_TOKEN")
        metricsTokenFile = section.optional(
            "metrics_token_file", .file(CredentialFile.adminToken), environment: "RUSTFS_ADMIN_METRICS_TOKEN_FILE")
        tls = section.optionalSection("tls") { tls in
            (
                tls.required("certificate_file", .path), tls.required("private_key_file", .path),
                tls.optional("client_ca_file", .path)
            )
        }
    }

    var value: Admin {
        Admin(
            address: address.value, hosts: hosts.map(\.value),
            token: tokenFile.map { .file($0.value.path) } ?? token.map { .text($0.value) },
            tls: tls.flatMap { files in
                guard let certificate = files.certificate, let key = files.key else { return nil }
                return Admin.TLS(
                    certificateFile: certificate.value, privateKeyFile: key.value,
                    clientAuthorityFile: files.clientAuthority?.value)
            },
            metricsToken: metricsTokenFile.map { .file($0.value.path) } ?? metricsToken.map { .text($0.value) })
    }

    func check(_ reader: ConfigurationReader) {
        reader.checkUnique(hosts, what: "host")
        for file in [tls?.certificate, tls?.key, tls?.clientAuthority].compactMap({ $0 }) {
            reader.checkReadable(file)
        }
        reader.checkOnce(token, tokenFile, what: "token")
        reader.checkOnce(metricsToken, metricsTokenFile, what: "token")
        let administering = tokenFile?.value.secret ?? token?.value
        let sameness = "is the admin token, so its holder could administer the cluster; generate another one"
        if let metricsToken, metricsToken.value == administering { reader.report(about: metricsToken, sameness) }
        if let file = metricsTokenFile, file.value.secret == administering { reader.report(about: file, sameness) }
    }
}

extension ValueType<String> {
    static var adminToken: Self { key("token", lengths: 16...256).refusingPlaceholders }
}

extension ValueType<Bool> {
    static var truth: Self {
        Self("true / false") { (raw) throws(ValueProblem) in
            guard let truth = raw.truth else {
                throw ValueProblem("is '\(raw.text)'; it must be true or false\(raw.isPlain ? "" : " (without quotes)")")
            }
            return truth
        }
    }
}
