import Addresses
import AdminDocuments

private let names = ["id", "address", "path", "with_data", "rate_mib", "consistency", "survivors", "voters", "leader_sites"]

/// The JSON object of an operation, or its query, by the first byte: whatever is accepted is in its range, and reads the same when it is written
/// again.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzAdminRequest(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: data, count: count))
    guard let choice = input.first else { return 0 }
    if choice == UInt8(ascii: "?") {
        query(String(decoding: input, as: UTF8.self))
    } else if let fields = try? RequestFields(input, known: names) {
        nodes(fields)
        snapshots(fields)
        sites(fields)
    }
    return 0
}

private func query(_ target: String) {
    guard let values = try? RequestQuery.values(of: target, known: ["timeout_ms", "force"]) else { return }
    precondition(values.count <= 2 && values.allSatisfy { $0.value.count <= 64 }, "nothing else gets through")
    let written = "/?" + values.map { "\($0.key)=\($0.value)" }.joined(separator: "&")
    precondition((try? RequestQuery.values(of: written, known: ["timeout_ms", "force"])) == values, "it reads the same again")
}

private func nodes(_ fields: RequestFields) {
    guard let id = try? fields.nodeID("id"), let address = try? fields.text("address") else { return }
    precondition((1...UInt64(Int64.max)).contains(id), "an id is in its range")
    if (try? NetworkAddress(ofPeer: address)) != nil {
        precondition(address.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }, "an address can stand in a line of the log")
    }
    let written = AdminJSON.encode(NewNodeRequest(id: id, address: address))
    guard let again = try? RequestFields(written, known: names) else { preconditionFailure("what was written can be read") }
    precondition((try? again.nodeID("id")) == id && (try? again.text("address")) == address, "it reads the same again")
}

private func sites(_ fields: RequestFields) {
    _ = (try? fields.counts("voters"), try? fields.list("leader_sites"), fields.summary)
    _ = (try? fields.texts("voters"), try? fields.milliseconds("id"))
    guard let survivors = try? fields.nodeIDs("survivors") else { return }
    precondition(!survivors.isEmpty && !survivors.contains(0), "survivors are node ids")
    precondition(Set(survivors).count == survivors.count, "no survivor is named twice")
}

private func snapshots(_ fields: RequestFields) {
    guard let path = try? fields.text("path"), let withData = try? fields.flag("with_data"),
        let rate = try? fields.number("rate_mib", in: 1...100_000)
    else { return }
    let consistency: SnapshotFileRequest.Consistency?
    do { consistency = try fields.choice("consistency") } catch { return }
    precondition((1...100_000).contains(rate), "a rate is in its range")
    let written = AdminJSON.encode(SnapshotFileRequest(path: path, withData: withData, rateMib: rate, consistency: consistency))
    guard let again = try? RequestFields(written, known: names) else { preconditionFailure("what was written can be read") }
    precondition((try? again.text("path")) == path && (try? again.flag("with_data")) == withData, "it reads the same again")
    precondition((try? again.number("rate_mib", in: 1...100_000)) == rate, "it reads the same again")
}
