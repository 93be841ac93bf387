// The files of the folder `pages`, inside the program.
#pragma once

typedef struct {
    const char *name;
    // UTF-8, and a zero behind it.
    const unsigned char *text;
} console_page;

// NULL behind the last one. A page lives as long as the process.
const console_page *console_page_at(unsigned long index);
