"""manual.py PROGRAM: prints its man page, made of the help of all its commands, for script/package."""

import json
import os
import subprocess
import sys
import time


def ask(option):
    return subprocess.check_output([sys.argv[1], option], text=True).strip()


def escaped(text):
    signs = {"\\": r"\e", "-": r"\-", "'": r"\(aq", "`": r"\(ga", '"': r"\(dq"}
    return "".join(signs.get(sign, sign if sign.isascii() else rf"\[u{ord(sign):04X}]") for sign in text)


def prose(*texts):
    paragraphs = "\n\n".join(filter(None, texts)).split("\n\n")
    print("\n.sp\n".join("\n.br\n".join(r"\&" + escaped(line) for line in each.split("\n")) for each in paragraphs))


def spelling(argument):
    names = "|".join(("--" if name["kind"] == "long" else "-") + name["name"] for name in argument.get("names", []))
    words = [rf"\fB{escaped(names)}\fR"] if names else []
    if argument["kind"] != "flag":
        words.append(rf"\fI{escaped(argument['valueName'])}\fR")
    return r"\ ".join(words) + ("..." if argument["isRepeating"] else "")


def commands(parent):
    for command in parent.get("subcommands", []):
        if command.get("shouldDisplay", True) and command["commandName"] != "help":
            yield command
            yield from commands(command)


def arguments(command):
    return [each for each in command.get("arguments", []) if each["shouldDisplay"]]


def explain(argument):
    print(".TP\n" + spelling(argument))
    text = argument.get("abstract", "")
    if argument.get("allValues"):
        text += f" Values: {', '.join(argument['allValues'])}."
    if argument.get("defaultValue"):
        text += f" Default: {argument['defaultValue']}."
    prose(text.strip(), argument.get("discussion"))


program = json.loads(ask("--experimental-dump-help"))["command"]
name = program["commandName"]
# What most commands take is explained once.
leaves = [arguments(command) for command in commands(program) if not command.get("subcommands")]
common = []
for argument in sum(leaves, []):
    if argument not in common and sum(argument in leaf for leaf in leaves) > len(leaves) * 0.7:
        common.append(argument)

date = time.strftime("%Y-%m-%d", time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"])))
print(f'.TH {name.upper()} 1 {date} "rustfs-metadata {ask("--version")}"\n.nh\n.ad l')
print(f".SH NAME\n{escaped(name)} \\- {escaped(program['abstract'])}")
print(f".SH SYNOPSIS\n.B {escaped(name)}\n\\fIcommand\\fR [\\fIoptions\\fR]\n.SH DESCRIPTION")
default = program.get("defaultSubcommand")
prose(program["abstract"], program.get("discussion"), default and f"The default command is {default}.")
print(".SH COMMON OPTIONS")
for argument in common:
    explain(argument)
print(".SH COMMANDS")
for command in commands(program):
    print(".SS " + escaped(" ".join(command["superCommands"] + [command["commandName"]])))
    own = [each for each in arguments(command) if each not in arguments(program)]
    if own:
        print(" ".join(f"[{spelling(each)}]" if each["isOptional"] else spelling(each) for each in own) + "\n.PP")
    prose(command.get("abstract"), command.get("discussion"))
    for argument in own:
        if argument not in common:
            explain(argument)
print(".SH SEE ALSO")
prose("/usr/share/doc/rustfs-metadata/docs contains the full manual. Start with guide/install.md.")
