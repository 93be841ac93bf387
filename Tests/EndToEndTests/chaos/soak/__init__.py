"""A long run with every feature on: docs/internals/chaos.md#soak."""
