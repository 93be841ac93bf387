import FoundationEssentials
import SwiftProtobuf

/// Tells tools such as `grpcurl` what services there are, and how their messages look (`grpc.reflection`, v1 and v1alpha).
package struct GRPCReflection: Sendable {
    private typealias Request = Grpc_Reflection_V1_ServerReflectionRequest
    private typealias Response = Grpc_Reflection_V1_ServerReflectionResponse

    private struct File {
        var bytes: Data
        var dependencies: [String]
    }

    private var files: [String: File] = [:]
    private var fileOfSymbol: [String: String] = [:]
    /// By the message that they extend.
    private var extensions: [String: [Int32: String]] = [:]
    private var services: Set<String> = []

    /// - Parameter descriptorSets: each a `google.protobuf.FileDescriptorSet` in base64, as `protoc --include_imports --descriptor_set_out`
    ///     writes it. Health and reflection are known already.
    package init(descriptorSets: [String]) throws {
        for text in [GRPCServerProtos.descriptorSet] + descriptorSets {
            for file in try Google_Protobuf_FileDescriptorSet(base64: text).file { try add(file) }
        }
    }

    private mutating func add(_ file: Google_Protobuf_FileDescriptorProto) throws {
        files[file.name] = File(bytes: try file.serializedBytes(), dependencies: file.dependency)
        let scope = file.package.isEmpty ? "" : file.package + "."
        for message in file.messageType { add(message, in: scope, of: file.name) }
        for type in file.enumType { fileOfSymbol[scope + type.name] = file.name }
        for field in file.extension { add(extension: field, in: scope, of: file.name) }
        for service in file.service {
            services.insert(scope + service.name)
            fileOfSymbol[scope + service.name] = file.name
            for method in service.method { fileOfSymbol["\(scope)\(service.name).\(method.name)"] = file.name }
        }
    }

    private mutating func add(_ message: Google_Protobuf_DescriptorProto, in scope: String, of file: String) {
        let name = scope + message.name
        fileOfSymbol[name] = file
        for field in message.field { fileOfSymbol["\(name).\(field.name)"] = file }
        for type in message.enumType { fileOfSymbol["\(name).\(type.name)"] = file }
        for field in message.extension { add(extension: field, in: name + ".", of: file) }
        for nested in message.nestedType { add(nested, in: name + ".", of: file) }
    }

    private mutating func add(extension field: Google_Protobuf_FieldDescriptorProto, in scope: String, of file: String) {
        fileOfSymbol[scope + field.name] = file
        // Full names begin with a dot.
        extensions[String(field.extendee.drop { $0 == "." }), default: [:]][field.number] = file
    }

    package var serviceList: [GRPCService] {
        ["grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection"].map { name in
            GRPCService(
                name: name,
                ofShortRequests: [
                    "ServerReflectionInfo": .stream { requests, _, writer in
                        while let request: Request = try await requests.next() {
                            try await writer.write(
                                Response.with {
                                    $0.validHost = request.host
                                    $0.originalRequest = request
                                    $0.messageResponse = answer(to: request)
                                })
                        }
                    }.endless
                ])
        }
    }

    private func answer(to request: Request) -> Response.OneOf_MessageResponse {
        switch request.messageRequest {
        case .listServices:
            return .listServicesResponse(.with { $0.service = services.sorted().map { name in .with { $0.name = name } } })
        case .fileByFilename(let name): return withDependencies(name)
        case .fileContainingSymbol(let name): return withDependencies(fileOfSymbol[name])
        case .fileContainingExtension(let field):
            return withDependencies(extensions[field.containingType]?[field.extensionNumber])
        case .allExtensionNumbersOfType(let name):
            guard fileOfSymbol[name] != nil else { return .notFound }
            return .allExtensionNumbersResponse(
                .with {
                    $0.baseTypeName = name
                    $0.extensionNumber = extensions[name, default: [:]].keys.sorted()
                })
        case nil: return .error(GRPCStatus(.invalidArgument, "The reflection request is empty."))
        }
    }

    private func withDependencies(_ name: String?) -> Response.OneOf_MessageResponse {
        guard let name, files[name] != nil else { return .notFound }
        var names = [name]
        var next = 0
        while next < names.count {
            for name in files[names[next]]?.dependencies ?? [] where !names.contains(name) { names.append(name) }
            next += 1
        }
        return .fileDescriptorResponse(.with { $0.fileDescriptorProto = names.compactMap { files[$0]?.bytes } })
    }
}

extension Grpc_Reflection_V1_ServerReflectionResponse.OneOf_MessageResponse {
    fileprivate static let notFound = error(GRPCStatus(.notFound, "The requested file or symbol was not found."))

    fileprivate static func error(_ status: GRPCStatus) -> Self {
        .errorResponse(
            .with {
                $0.errorCode = Int32(status.code.rawValue)
                $0.errorMessage = status.message
            })
    }
}
