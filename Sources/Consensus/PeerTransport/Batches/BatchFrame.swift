import AESGCM
import AlignedBuffers
package import Crypto
package import NIOCore

/// A frame of the batch lane: a short head, and a payload that is the same for all peers (docs/formats/peer-frames.md).
///
/// Between nodes that use TLS, the payload is sealed once, under a key that serves nothing else. That key travels in the head, which is
/// sealed under the connection's key and the frame's number. A payload thus opens only beside its head, and a head only in its place.
package enum BatchFrame {
    /// The lengths of the head and of the payload.
    package static let prefixByteCount = 8
    fileprivate static let keyByteCount = 32
}

/// The payload of frames to several peers.
package struct BatchPayload {
    package let plaintext: ByteBuffer
    fileprivate lazy var sealed: (key: SymmetricKey, bytes: ByteBuffer) = {
        let key = SymmetricKey(size: .bits256)
        var bytes = ByteBuffer(alignedCapacity: plaintext.readableBytes + SymmetricKey.tagByteCount)
        key.seal(plaintext, nonce: GCMNonce(0), header: [], to: &bytes)
        return (key, bytes)
    }()

    package init(_ plaintext: ByteBuffer) { self.plaintext = plaintext }
}

/// Makes the frames of one connection.
package struct BatchFrameEncoder {
    private let key: SymmetricKey?
    private var number: UInt64 = 0

    /// - Parameter key: nil on a connection without TLS.
    package init(key: SymmetricKey?) { self.key = key }

    /// - Returns: the two parts of the frame. The second is shared with the frames to other peers.
    package mutating func encode(_ head: ByteBuffer, _ payload: inout BatchPayload) -> (front: ByteBuffer, rest: ByteBuffer) {
        var front = ByteBufferAllocator().buffer(capacity: 64 + head.readableBytes)
        front.writeMultipleIntegers(UInt32(head.readableBytes), UInt32(payload.plaintext.readableBytes), endianness: .little)
        guard let key else {
            front.writeImmutableBuffer(head)
            front.writeInteger(front.checksum, endianness: .little)
            return (front, payload.plaintext)
        }
        var (secret, rest) = (head, ByteBuffer())
        if payload.plaintext.readableBytes > 0 {
            _ = unsafe payload.sealed.key.withUnsafeBytes { unsafe secret.writeBytes($0) }
            rest = payload.sealed.bytes
        }
        key.seal(secret, nonce: GCMNonce(number), header: Array(buffer: front), to: &front)
        number += 1
        return (front, rest)
    }
}

/// Takes the frames of one connection off what arrives. A payload gets aligned memory of its own once its head has proven sound, and is
/// decrypted into it as it arrives.
package struct BatchFrameDecoder {
    private struct Head {
        var bytes: ByteBuffer
        var opener: BlockOpener?
        var payloadByteCount: Int
    }

    private let key: SymmetricKey?
    private let byteCountMax: Int
    private var number: UInt64 = 0
    /// What has come of the next head, or of the payload's tag.
    private var gathered = ByteBuffer()
    private var head: Head?
    private var payload = ByteBuffer()

    /// - Parameter byteCountMax: of a head, and of a payload.
    package init(key: SymmetricKey?, byteCountMax: Int) { (self.key, self.byteCountMax) = (key, byteCountMax) }

    /// Whether a payload has begun to arrive.
    package var isInPayload: Bool { head != nil }

    /// - Parameter input: what has arrived; what the frame takes is taken off it.
    /// - Returns: a frame, or nil while there is more to come. Not to be called again once it has thrown.
    package mutating func next(from input: inout ByteBuffer) throws(PeerWireFault) -> (head: ByteBuffer, payload: ByteBuffer)? {
        if head == nil {
            head = try nextHead(from: &input)
            if let count = head?.payloadByteCount, count > 0 { payload = ByteBuffer(alignedCapacity: count) }
        }
        guard let found = head else { return nil }
        let piece = input.readSlice(length: min(input.readableBytes, found.payloadByteCount - payload.readableBytes))
        if let opener = found.opener {
            opener.decrypt(piece ?? ByteBuffer(), to: &payload)
            gathered.fill(upTo: SymmetricKey.tagByteCount, from: &input)
            guard gathered.readableBytes == SymmetricKey.tagByteCount else { return nil }
            guard opener.isAuthentic(tag: exchange(&gathered, with: ByteBuffer())) else { throw .notAuthentic }
        } else {
            payload.writeImmutableBuffer(piece ?? ByteBuffer())
            guard payload.readableBytes == found.payloadByteCount else { return nil }
        }
        head = nil
        return (found.bytes, exchange(&payload, with: ByteBuffer()))
    }

    private mutating func nextHead(from input: inout ByteBuffer) throws(PeerWireFault) -> Head? {
        gathered.fill(upTo: BatchFrame.prefixByteCount, from: &input)
        guard let headLength = gathered.getInteger(at: 0, endianness: .little, as: UInt32.self),
            let payloadLength = gathered.getInteger(at: 4, endianness: .little, as: UInt32.self)
        else { return nil }
        guard headLength > 0 else { throw .emptyFrame }
        guard max(headLength, payloadLength) <= byteCountMax else {
            throw .frameTooLong(byteCount: max(headLength, payloadLength), max: byteCountMax)
        }
        let keyByteCount = payloadLength > 0 ? BatchFrame.keyByteCount : 0
        let proofByteCount = key == nil ? 4 : keyByteCount + SymmetricKey.tagByteCount
        let byteCount = BatchFrame.prefixByteCount + Int(headLength) + proofByteCount
        gathered.fill(upTo: byteCount, from: &input)
        guard gathered.readableBytes == byteCount else { return nil }
        var bytes = exchange(&gathered, with: ByteBuffer())
        guard let key else {
            let checksum = bytes.getInteger(at: byteCount - proofByteCount, endianness: .little, as: UInt32.self)
            bytes.moveWriterIndex(to: byteCount - proofByteCount)
            guard checksum == bytes.checksum else { throw .wrongChecksum }
            bytes.moveReaderIndex(to: BatchFrame.prefixByteCount)
            return Head(bytes: bytes, payloadByteCount: Int(payloadLength))
        }
        var secret = ByteBuffer()
        guard let prefix = bytes.readBytes(length: BatchFrame.prefixByteCount),
            key.open(bytes, nonce: GCMNonce(number), header: prefix, to: &secret),
            let message = secret.readSlice(length: Int(headLength))
        else { throw .notAuthentic }
        number += 1
        guard payloadLength > 0 else { return Head(bytes: message, payloadByteCount: 0) }
        let opener = BlockOpener(SymmetricKey(data: Array(buffer: secret)), nonce: GCMNonce(0))
        return Head(bytes: message, opener: opener, payloadByteCount: Int(payloadLength))
    }
}
