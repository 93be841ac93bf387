"""Runs the writers of a scenario, each in a process, and compares what they were told with what each node has."""

import collections
import contextlib
import multiprocessing
import multiprocessing.connection
import os
import signal
import tempfile
import traceback

# A fork would inherit the locks of the relays' threads.
PROCESSES = multiprocessing.get_context("spawn")
# Only a tool that hangs takes so long.
WAIT_SECONDS_MAX = 600

Outcome = collections.namedtuple("Outcome", "acknowledged lost surplus")


class Failure(Exception):
    pass


def write_rounds(tool, writer, barrier):
    acknowledged = []
    for number in range(writer, tool.writers * tool.rounds, tool.writers):
        barrier.wait()
        if tool.write(number, barrier.wait):
            acknowledged.append(number)
    return acknowledged


def work(answer, directory, scenario, bucket, port, function, *arguments):
    # So that the programs that it starts can be ended with it.
    os.setsid()
    os.environ.update(AWS_ENDPOINT_URL=f"http://127.0.0.1:{port}", HOME=tempfile.mkdtemp(dir=directory))
    os.chdir(os.environ["HOME"])
    os.dup2(os.open(directory / f"{bucket}.log", os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644), 2)
    try:
        answer.send(function(scenario(bucket), *arguments))
    except Exception:
        answer.send(Failure(traceback.format_exc()))
    # Threads of the libraries may abort an interpreter that shuts down.
    os._exit(0)


def race(scenario, bucket, cluster, ports):
    """The writers use `ports`, in turns. The readers ask the nodes themselves."""

    def run(*jobs):
        """Jobs are (port, function, argument…), and run at once. Returns the numbers that they return."""
        processes, waiting, numbers = [], [], collections.Counter()
        try:
            for job in jobs:
                ours, theirs = PROCESSES.Pipe(duplex=False)
                process = PROCESSES.Process(target=work, args=(theirs, cluster.directory, scenario, bucket, *job), daemon=True)
                process.start()
                theirs.close()
                processes.append(process)
                waiting.append(ours)
            while waiting:
                ready = multiprocessing.connection.wait(waiting, WAIT_SECONDS_MAX)
                if not ready:
                    raise Failure(f"not done within {WAIT_SECONDS_MAX} s")
                waiting.remove(ready[0])
                answer = ready[0].recv()
                if isinstance(answer, Failure):
                    raise answer
                numbers.update(answer)
            return numbers
        except EOFError:
            raise Failure("a process of the tool has crashed") from None
        finally:
            for process in processes:
                process.kill()
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
                process.join()

    reply = cluster.nodes[0].client().request("PUT", f"/{bucket}")
    if reply.status != 200:
        raise Failure(f"CreateBucket: {reply}")
    run((ports[0], scenario.create))
    barrier = PROCESSES.Barrier(scenario.writers)
    acknowledged = run(*((ports[writer % len(ports)], write_rounds, writer, barrier) for writer in range(scenario.writers)))
    found, *others = (run((node.s3_port, scenario.read)) for node in cluster.nodes)
    if any(other != found for other in others):
        raise Failure(f"the nodes differ: {[sorted(each.elements()) for each in (found, *others)]}")
    return Outcome(acknowledged.total(), sorted(acknowledged - found), sorted(found - acknowledged))
