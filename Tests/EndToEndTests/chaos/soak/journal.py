"""What the run has done and found."""

import collections
import threading
import time
import traceback

from support.cluster import wait_until

# The only limit on how long anything may take. It is generous so that a busy machine cannot fail the run.
PATIENCE_SECONDS = 600


class Unanswered(Exception):
    """A request has failed in a way that a fault explains. A write may still take effect."""


def insist(call, *arguments, **options):
    """Repeats a call until it is answered."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            return call(*arguments, **options)
        except Unanswered as error:
            assert time.monotonic() < deadline, f"no answer within {PATIENCE_SECONDS} s: {error}"
            time.sleep(0.5)


def wait_for(condition, what):
    return wait_until(lambda: condition() or time.sleep(0.5), PATIENCE_SECONDS, what)


class Journal:
    def __init__(self, file, verbose):
        self.file, self.verbose, self.began = file, verbose, time.monotonic()
        self.lock = threading.Lock()
        self.counts, self.latest, self.violations = collections.Counter(), {}, []

    def note(self, text, aloud=False):
        line = f"{time.strftime('%H:%M:%S', time.gmtime())} {(time.monotonic() - self.began) / 60:5.1f} min  {text}"
        with self.lock:
            print(line, file=self.file, flush=True)
            if aloud or self.verbose:
                print(line, flush=True)

    def count(self, feature, event):
        with self.lock:
            self.counts[feature, event] += 1
            self.latest[feature, event] = time.monotonic()

    def violation(self, text):
        if text not in self.violations:
            self.violations.append(text)
            self.note(f"VIOLATION: {text}", aloud=True)

    def attempt(self, step, *arguments):
        """Runs a step, and records its failure as a violation. Returns whether it succeeded."""
        try:
            step(*arguments)
            return True
        except Exception as error:  # noqa: BLE001 (any failure must fail the run, and the other checks must still happen)
            self.violation(isinstance(error, AssertionError) and str(error) or traceback.format_exc())
            return False

    def repeat(self, step, seconds, stopping):
        def run():
            while not stopping.wait(seconds):
                self.attempt(step)

        thread = threading.Thread(target=run, daemon=True)
        thread.start()
        return thread
