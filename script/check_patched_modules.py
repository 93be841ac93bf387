#!/usr/bin/env python3
"""Compiles the modules that a patch changes, without generating code. `script/mutants --compile` runs this from the package's root.

Usage: check_patched_modules.py PRODUCTS PATCHED_CHECKOUT CHANGED_FILE...

The compiler flags and all unchanged modules come from the finished SwiftPM build in PRODUCTS.
"""

import graphlib
import json
import subprocess
import sys
import tempfile
from pathlib import Path

# These flags would write into the finished build, or optimize. Each maps to the number of values that follow it.
DROPPED_FLAGS = {
    "-O": 0,
    "-emit-objc-header": 0,
    "-emit-objc-header-path": 1,
    "-num-threads": 1,
    "-parseable-output": 0,
    "-serialize-diagnostics": 0,
}


def checking_flags(flags: list[str]) -> list[str]:
    kept = list(flags)
    for flag, value_count in DROPPED_FLAGS.items():
        if flag in kept:
            index = kept.index(flag)
            del kept[index : index + 1 + value_count]
    return kept


def main() -> None:
    products, checkout, *changed_files = map(Path, sys.argv[1:])
    # The paths have the form Sources/LAYER/MODULE/...
    folders = {file.parts[2]: Path(*file.parts[:3]) for file in changed_files if file.parts[0] == "Sources"}
    description = json.loads((products / "description.json").read_text())
    commands = {command["moduleName"]: command for command in description["swiftCommands"].values()}
    if unknown := sorted(folders.keys() - commands.keys()):
        sys.exit(f"The patch changes files outside the package's Swift modules: {', '.join(str(folders[name]) for name in unknown)}")
    imports = {name: {Path(file["name"]).stem for file in commands[name]["inputs"]} & folders.keys() - {name} for name in folders}
    with tempfile.TemporaryDirectory() as patched_modules:
        for name in graphlib.TopologicalSorter(imports).static_order():
            print(f"Checking {name}", flush=True)
            command = ["swiftc", "-module-name", name, "-emit-module-path", f"{patched_modules}/{name}.swiftmodule"]
            command += ["-I", patched_modules, "-I", commands[name]["importPath"], *checking_flags(commands[name]["otherArguments"])]
            command += sorted(str(file) for file in (checkout / folders[name]).rglob("*.swift"))
            if subprocess.run(command, check=False).returncode:
                sys.exit(f"{name} does not compile with the patch. To fix it, run: script/mutants --edit")


if __name__ == "__main__":
    main()
