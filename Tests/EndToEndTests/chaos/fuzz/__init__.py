"""Sends mutated requests, files and answers to the real server: see `script/fuzz --help`."""
