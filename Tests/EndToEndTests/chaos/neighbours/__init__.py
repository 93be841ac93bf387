"""A modest tenant beside one that sends the most expensive legal form of each call (docs/internals/chaos.md)."""
