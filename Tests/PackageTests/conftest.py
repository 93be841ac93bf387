import tempfile
from pathlib import Path

import pytest


@pytest.fixture(scope="module")
def scratch():
    """Unlike pytest's own directories it is not kept: it holds hundreds of megabytes."""
    with tempfile.TemporaryDirectory() as directory:
        yield Path(directory)
