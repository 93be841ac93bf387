import GRPCServer
import NIOCore

/// Messages are the same however their bytes are cut. The first byte says how.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzGRPCMessages(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var input = ByteBuffer(bytes: UnsafeBufferPointer(start: data, count: count))
    guard let byteCount = input.readInteger(as: UInt8.self) else { return 0 }
    precondition(read(input, cutInto: input.readableBytes + 1) == read(input, cutInto: Int(byteCount) + 1))
    return 0
}

private struct Reading: Equatable {
    var messages: [ByteBuffer] = []
    var fault: GRPCMessageFault?
}

private func read(_ bytes: ByteBuffer, cutInto byteCount: Int) -> Reading {
    var (bytes, reading, decoder) = (bytes, Reading(), GRPCMessageDecoder(messageByteCountMax: 1000))
    do throws(GRPCMessageFault) {
        while let piece = bytes.readSlice(length: min(byteCount, bytes.readableBytes)), piece.readableBytes > 0 {
            decoder.feed(piece, hasRoom: byteCount.isMultiple(of: 2))
            while let message = try decoder.next() { reading.messages.append(message) }
        }
    } catch { reading.fault = error }
    return reading
}
