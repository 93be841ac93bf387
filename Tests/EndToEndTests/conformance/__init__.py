"""Tools that rest on conditional writes, against three real nodes: docs/reference/conformance.md."""
