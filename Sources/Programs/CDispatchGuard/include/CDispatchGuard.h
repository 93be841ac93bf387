// Nothing imports this module. The linker calls into it (open.c), but SwiftPM requires a header.
