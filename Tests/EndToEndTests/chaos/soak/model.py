"""What each name may hold at each moment. Names are paths of objects and users, and the value None means absent.

A name has one writer, gets each value once, and is never written again once its deletion has begun. So a deletion with an unknown
outcome cannot excuse the loss of a later write.
"""

import dataclasses
import math

from chaos.soak.clock import now


@dataclasses.dataclass(slots=True)
class Write:
    """It takes effect between these two times. Without a latest time, it may also never take effect."""

    value: int | None
    earliest: float
    latest: float = math.inf

    def confirm(self):
        self.latest = min(self.latest, now())


NOTHING = Write(None, -math.inf, -math.inf)


class Model:
    def __init__(self):
        self.writes = {}

    def begin(self, name, value, earliest=None):
        write = Write(value, now() if earliest is None else earliest)
        self.writes.setdefault(name, [NOTHING]).append(write)
        return write

    def refuse(self, name, write):
        self.writes[name] = [each for each in self.writes[name] if each is not write]

    def sources(self, name, value, start, end):
        """The writes that explain this value at some moment of the period, each with the time by which it was replaced."""
        writes = list(self.writes.get(name, [NOTHING]))
        candidates = [
            (write, min((later.latest for later in writes if later.earliest > write.latest), default=math.inf))
            for write in writes if write.value == value and write.earliest <= end]
        return [(write, replaced) for write, replaced in candidates if replaced >= start]

    def describe(self, name, value, start, end):
        return f"{name} is {value or 'absent'} between {start:.3f} and {end:.3f}, after {self.writes.get(name, [])[1:][-4:]}"

    def observe(self, name, value, start):
        """Checks a read that has just returned. What it saw counts as acknowledged from now on."""
        end = now()
        sources = self.sources(name, value, start, end)
        assert sources, self.describe(name, value, start, end)
        if len(sources) == 1:
            sources[0][0].confirm()

    def differences(self, state, start, end, may_lack=()):
        """Why `state` cannot be the whole state at any single moment of the period. `may_lack` are prefixes of names."""
        problems, after, before = [], (start, "the start"), (end, "the end")
        for name in {*self.writes.copy(), *state}:
            if name not in state and name.startswith(may_lack):
                continue
            if sources := self.sources(name, state.get(name), start, end):
                after = max(after, (min(write.earliest for write, _ in sources), name))
                before = min(before, (max(replaced for _, replaced in sources), name))
            else:
                problems.append(self.describe(name, state.get(name), start, end))
        if after[0] > before[0]:
            problems.append(f"it mixes two moments: one after {after}, and one before {before}")
        return problems
