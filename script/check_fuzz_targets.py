"""Type-checks the package in Fuzz, which links single files of our modules and breaks when one of them needs a file that it lacks.

Usage: check_fuzz_targets.py PRODUCTS. `script/fuzz --check` runs this from the package's root.

SwiftNIO comes from the finished SwiftPM build in PRODUCTS, so nothing has to be fetched or compiled.
"""

import graphlib
import itertools
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

SOURCES = Path("Fuzz/Sources")
SETTING_FLAGS = {"enableUpcomingFeature": "-enable-upcoming-feature", "enableExperimentalFeature": "-enable-experimental-feature"}


def swift_flags(target: dict[str, Any]) -> list[str]:
    flags = ["-swift-version", "6", "-package-name", "fuzz", "-parse-as-library", "-warnings-as-errors"]
    for setting in target["settings"]:
        [(kind, value)] = setting["kind"].items()
        if kind in SETTING_FLAGS:
            flags += [SETTING_FLAGS[kind], value["_0"]]
        elif kind == "unsafeFlags" and setting["tool"] == "swift":
            flags += value["_0"]
    return flags


def dependency_flags(products: Path, work: Path) -> list[str]:
    """Offers the modules of other packages, but none of ours, which would hide what Fuzz lacks."""
    commands = {each["moduleName"]: each for each in json.loads((products / "description.json").read_text())["swiftCommands"].values()}
    for name, command in commands.items():
        if "/checkouts/" in command["sources"][0] and not (SOURCES / name).exists():
            (work / f"{name}.swiftmodule").symlink_to(command["moduleOutputPath"])
    arguments = commands["NIOHTTP1"]["otherArguments"]
    return ["-I", str(work), *(word for pair in itertools.pairwise(arguments) if pair[0] == "-Xcc" for word in pair)]


def c_module_map(name: str, work: Path) -> Path:
    folder = (SOURCES / name).absolute()
    if (folder / "module.modulemap").exists():
        return folder / "module.modulemap"
    path = work / f"{name}.modulemap"
    path.write_text(f'module {name} {{ umbrella "{folder}/include" export * }}\n')
    return path


def check(products: Path, work: Path) -> None:
    manifest = subprocess.check_output(["swift", "package", "--package-path", "Fuzz", "--scratch-path", work / "build", "dump-package"])
    targets = {target["name"]: target for target in json.loads(manifest)["targets"]}
    needs = {name: [each["byName"][0] for each in target["dependencies"] if "byName" in each] for name, target in targets.items()}
    common = dependency_flags(products, work)
    # The flags with which a module, and all that it needs, can be imported.
    imports: dict[str, set[tuple[str, str]]] = {}
    for name in graphlib.TopologicalSorter(needs).static_order():
        imports[name] = {flag for each in needs[name] for flag in imports[each]}
        files = [Path(folder, file) for folder, _, names in os.walk(SOURCES / name, followlinks=True) for file in names]
        if broken := [str(file) for file in files if not file.exists()]:
            sys.exit(f"These links lead nowhere: {', '.join(broken)}")
        sources = sorted(str(file) for file in files if file.suffix == ".swift")
        if not sources:
            imports[name].add(("-Xcc", f"-fmodule-map-file={c_module_map(name, work)}"))
            continue
        module = name.replace("-", "_")
        (work / name).mkdir()
        command = ["swiftc", "-module-name", module, "-wmo", "-no-emit-module-separately-wmo", *swift_flags(targets[name]), *common]
        command += ["-emit-module-path", f"{work}/{name}/{module}.swiftmodule", *itertools.chain(*sorted(imports[name])), *sources]
        if subprocess.run(command, check=False).returncode:
            sys.exit(f"{SOURCES / name} does not compile. If a name is missing, link the file that declares it into Fuzz/Sources.")
        imports[name].add(("-I", str(work / name)))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        check(Path(sys.argv[1]), Path(directory))
