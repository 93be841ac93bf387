package import Authorization
package import Engines
import Fairness
import MetadataState
import NIOCore
import RequestLog

/// Leads the requests of S3 and gRPC through their stages. A request may wait at each, and needs no task for that.
///
/// ```
///  ┌─► authenticate ──► reserve ──► admit ──► authorize ──► perform ──► answer
///  │        │              │        │   ▲                   │     ▲
///  │   cold caller,     memory      gate┘                   read, ┘
///  │   newest state        │                                write
///  └────────┴──────────────┘
/// ```
package final class Stages<Engine: ObjectEngine>: Sendable {
    private let engine: Engine
    private let authority: AccessAuthority<Engine>

    package init(engine: Engine, authority: AccessAuthority<Engine>) { (self.engine, self.authority) = (engine, authority) }

    /// Takes the request as far as it gets without a wait.
    package func begin<Request: StagedRequest>(_ request: Request) -> Request.Reply {
        do throws(S3Error) { try request.authenticate() } catch { return recover(request, from: error) }
        guard request.progress.hasMemory || request.reserve() else { return request.suspend(for: .memory) }
        guard admit(request) else { return request.suspend(for: .gate) }
        return authorizeAndPerform(request)
    }

    /// Begins again if the caller only has to be loaded, or may be known in a newer state.
    private func recover<Request: StagedRequest>(_ request: Request, from error: S3Error) -> Request.Reply {
        if error.isColdCaller {
            guard request.progress.loadCount < IAMStore<Engine>.loadCountMax else { return request.refuse(.policiesTooCostly) }
            request.progress.loadCount += 1
            return request.suspend(for: .coldCaller(error))
        }
        if error.isUnknownCredential, !request.progress.isNewest { return request.suspend(for: .newestState) }
        return request.refuse(error)
    }

    private func admit(_ request: some StagedRequest) -> Bool {
        guard let gate = authority.gate else { return true }
        var (load, progress) = (request.load, request.progress)
        (progress.pass, progress.work) = (gate.enter(load.tenant, byteCount: load.byteCount), load.work)
        request.progress = progress
        return progress.pass != nil
    }

    private func authorizeAndPerform<Request: StagedRequest>(_ request: Request) -> Request.Reply {
        do throws(S3Error) { return try request.authorize() ? request.perform() : request.performInTask() } catch {
            return request.refuse(error)
        }
    }

    // MARK: Waiting

    /// Starts a wait. - Parameter end: is called once, on any thread.
    package func wait(
        for wait: RequestWait, of request: some StagedRequest, end: @escaping @Sendable (RequestWait.Outcome) -> Void
    ) {
        switch wait {
        case .coldCaller(let cold):
            Task { [authority, start = NIODeadline.now()] in
                do throws(S3Error) {
                    let caller = try await authority.iam.loadCaller(after: cold, nowMilliseconds: authority.clock())
                    request.waitedForShare(since: start)
                    end(.loaded(caller))
                } catch { end(.notLoaded(error)) }
            }
        case .newestState:
            engine.awaitRead(.linearizable) { [self] result in
                noteAnswer(to: request)
                if case .failure(let error) = result { end(.refused(S3Error(error))) } else { end(.hasNewestState) }
            }
        case .memory:
            request.awaitMemory { [start = NIODeadline.now()] isGranted in
                request.waitedForShare(since: start)
                end(isGranted ? .hasMemory : .refused(.beyondShare))
            }
        case .gate:
            let (load, start) = (request.load, NIODeadline.now())
            authority.gate?.wait(load.tenant, byteCount: load.byteCount, on: request.eventLoop) { pass in
                request.waitedForShare(since: start)
                end(pass.map { .admitted($0) } ?? .refused(.throttled))
            }
        case .read(let options):
            engine.awaitRead(options) { [self] result in
                noteAnswer(to: request)
                end(.readable(result))
            }
        case .write(let put, let consistency):
            engine.write(put, consistency: consistency) { [self] result in
                noteAnswer(to: request)
                end(.written(put, result))
            }
        }
    }

    /// Continues on the event loop. A request that has waited before the gate begins again, as its caller may have been disabled.
    package func resume<Request: StagedRequest>(_ request: Request, after outcome: RequestWait.Outcome) -> Request.Reply {
        switch outcome {
        case .loaded(let caller): return withExtendedLifetime(caller) { begin(request) }
        case .notLoaded(let error): return recover(request, from: error)
        case .hasNewestState:
            request.progress.isNewest = true
            return begin(request)
        case .hasMemory:
            request.progress.hasMemory = true
            return begin(request)
        case .admitted(let pass):
            request.progress.pass = pass
            return authorizeAndPerform(request)
        case .refused(let error): return request.refuse(error)
        case .readable(let read): return request.perform(after: read)
        case .written(let put, let result): return request.answer(put, result)
        }
    }

    /// For the engine's callback, before any hop.
    private func noteAnswer(to request: some StagedRequest) {
        let answer = engine.answer
        request.changeTiming { $0.answered(answer) }
    }
}

extension StagedRequest {
    fileprivate func waitedForShare(since start: NIODeadline) { changeTiming { $0.waited(.share, since: start) } }
}
