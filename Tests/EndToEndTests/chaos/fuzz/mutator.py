"""Small changes to valid input. No value here names a host or a URL."""

import base64
import contextlib
import random
import re

EDGES = [0, 1, 2, 1000, 1001, 10_000, 10_001, 253_402_300_800_000, 2**63 // 10**3, 2**63 // 10**6, 2**63 // 10**9]
EDGES += [2**bits - less for bits in (8, 16, 31, 32, 53, 63, 64) for less in (0, 1)]
NUMBERS = [str(number).encode() for number in [*EDGES, -1, -(2**63), "1e308", "0.5", "nan", "9" * 40, "f" * 16, "7" + "f" * 15]]
WORDS = [
    *(bytes([byte]) for byte in b"\0\t\n\xff \"'%&*,-/:;<=>?[\\{"),
    *b"%00 %ff %2 &#0; &#xD800; &#99999999999; <![CDATA[ <a/> \\ud800 null true [] {} ${ &a *a !!binary ..".split(),
    *(text.encode() for text in ("", "\r\n", "\u0301", "\ufeff", "\u0130", "\U0010ffff", "0000-01-01T00:00:00Z", "9999-12-31T23:59:60Z")),
]
# A word, the text of an element, an element, a JSON string, a line and a byte.
PIECES = [rb"[\w.+-]+", rb"(?<=>)[^<]+", rb"<(\w+)>[^<]*</\1>", rb'(?<=")[^":,]+(?=")', rb"(?m)^.+\n?", rb"(?s)."]


class Mutator(random.Random):
    def one_in(self, count: int) -> bool:
        return self.randrange(count) == 0

    def data(self, data: bytes) -> bytes:
        """Usually makes one change, so that the rest still passes the checks that come first."""
        if self.one_in(3) and (numbers := list(re.finditer(rb"\d+", data))):
            (start, end), new = self.choice(numbers).span(), self.choice(NUMBERS)
        elif self.one_in(15):
            start, end, new = self.randint(0, len(data)), len(data), b""
        else:
            pieces = re.finditer(self.choice([each for each in PIECES if re.search(each, data)] or [b""]), data)
            start, end = self.choice(list(pieces)).span()
            old, word, times = data[start:end], self.choice(WORDS), self.choice([2, 2, 130, 1100])
            new = self.choice([b"", word, old + word, word + old, word * times, old * times, self.randbytes(1), self.choice(NUMBERS)])
        data = data[:start] + new[:70_000] + data[end:]
        return self.data(data) if self.one_in(5) else data

    def text(self, text: str) -> str:
        """Also changes what is inside Base64, as in page tokens and keys."""
        if len(text) >= 12 and self.one_in(2):
            with contextlib.suppress(ValueError):
                inner = base64.b64decode(text + "=" * (-len(text) % 4), validate=True)
                return base64.b64encode(self.data(inner)).decode()
        return self.data(text.encode()).decode(errors="replace")
