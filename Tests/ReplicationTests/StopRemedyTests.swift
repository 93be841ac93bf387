import FileAccess
import Glibc
import MetadataState
import Raft
import RaftStorage
import ReplicaCore
import Replication
import Testing

@Suite("What helps a replica that has stopped")
struct StopRemedyTests {
    @Test(
        "Only a lack of space or descriptors lets it open its stores again by itself",
        arguments: [
            (ENOSPC, StopRemedy.reopening), (EDQUOT, .reopening), (EMFILE, .reopening), (ENFILE, .reopening), (EIO, .restart),
            (EROFS, .restart), (EACCES, .restart),
        ])
    func errors(number: Int32, remedy: StopRemedy) {
        let detail = "\(LogError.file(FileSystemError(number: number, operation: "fsync", path: "/log")))"
        for reason in [StopReason.logFailed(detail), .applyFailed(detail), .installFailed(detail)] {
            #expect(StopRemedy(reason) == remedy)
        }
    }

    @Test("A log without a segment in reserve lacks space, and an I/O error beside a full disk is an I/O error")
    func mixed() {
        #expect(StopRemedy(.logFailed("\(LogError.noSpace)")) == .reopening)
        #expect(StopRemedy(failure: "No space left on device, then: Input/output error") == .restart)
    }

    @Test("Our own words in an error decide nothing", arguments: ["unknown to this build", "the disk is full"])
    func wording(_ text: String) {
        #expect(StopRemedy(StopReason(.replacement(.zero, reason: text))) == .restart)
    }

    @Test("No restart helps a node that was removed, or one whose program is too old")
    func intervention() {
        #expect(StopRemedy(.removed) == .intervention)
        for failure in [ApplyFailure.unknownVersion(.zero, ClusterVersion(99)), .unknownEntry(.zero, .zero, reason: "kind 99")]
        {
            #expect(StopRemedy(StopReason(failure)) == .intervention)
        }
    }
}
