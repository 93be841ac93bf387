import Authorization
import GRPCAPI
import GRPCServer
import MetadataState
import SwiftProtobuf
import Testing

@Suite("Errors of the engine as gRPC has them")
struct ErrorTests {
    @Test(
        "Each has a code, and S3's name for it",
        arguments: [
            (.noSuchKey, .notFound, "NoSuchKey"), (.deleteMarker, .notFound, "MethodNotAllowed"),
            (.preconditionFailed, .failedPrecondition, "PreconditionFailed"),
            (.bucketNotEmpty, .failedPrecondition, "BucketNotEmpty"),
            (.bucketAlreadyOwnedByYou, .alreadyExists, "BucketAlreadyOwnedByYou"),
            (.accessDenied, .permissionDenied, "AccessDenied"), (.changesExpired, .outOfRange, "ChangesExpired"),
            (.noSpace, .resourceExhausted, "StorageFull"), (.corruption, .internal, "InternalError"),
            (.invalidArgument, .invalidArgument, "InvalidArgument"), (.notImplemented, .unimplemented, "NotImplemented"),
            // Clients repeat what is UNAVAILABLE. A write that may have been made is not that.
            (.timeout, .unavailable, "SlowDown"), (.unavailable, .unavailable, "ServiceUnavailable"),
            (.unknownTimeout, .unknown, "SlowDown"), (.unknownOutcome, .unknown, "InternalError"),
        ] as [(EngineError.Code, GRPCStatusCode, String)])
    func codes(code: EngineError.Code, expected: GRPCStatusCode, reason: String) throws {
        let status = GRPCStatus(S3Error(EngineError(code)), operation: 7)
        #expect(status.code == expected)
        let information = try Google_Rpc_ErrorInfo(unpackingAny: try #require(status.details.first))
        #expect(information.reason == reason)
        #expect(information.domain == "rustfs.metadata")
        #expect(information.metadata == ["operation": "7"])
    }
}
