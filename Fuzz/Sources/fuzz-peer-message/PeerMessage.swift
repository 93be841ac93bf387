import NIOCore
import PromotionCore
import ReplicaCore

/// What a peer sends: whatever decodes encodes to the same bytes.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzPeerMessage(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: data, count: count))
    if let (head, rest) = try? BodyMessage(decoding: ByteBuffer(bytes: input)).encoded() {
        precondition(Array(buffer: head) + Array(buffer: rest ?? ByteBuffer()) == input, "a message about a body changes")
    }
    if let call = try? PromotionCall(decoding: input) { precondition(call.encoded() == input, "a call changes") }
    // The texts in the other answers are repaired if they are not UTF-8. A report includes the standing of the identity file.
    if let answer = try? PromotionAnswer(decoding: input), answer.report != nil {
        precondition(answer.encoded() == input, "a report changes")
    }
    guard let envelope = try? PeerEnvelope(decoding: input) else { return 0 }
    precondition(envelope.encoded() == input, "what decodes encodes to the same bytes")
    if case .snapshotChunk(let chunk) = envelope.message { _ = chunk.isWhole }
    return 0
}
