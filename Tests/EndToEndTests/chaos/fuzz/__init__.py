"""Sends mutated requests and files to the real server: see `script/fuzz --help`."""
