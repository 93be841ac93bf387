#include "console_pages.h"

#include <stddef.h>

#pragma clang diagnostic ignored "-Wc23-extensions"

static const console_page pages[] = {
    {"access.js", (const unsigned char[]){
#embed "pages/access.js"
    , 0}},
    {"api.js", (const unsigned char[]){
#embed "pages/api.js"
    , 0}},
    {"app.js", (const unsigned char[]){
#embed "pages/app.js"
    , 0}},
    {"autopilot.js", (const unsigned char[]){
#embed "pages/autopilot.js"
    , 0}},
    {"backups.js", (const unsigned char[]){
#embed "pages/backups.js"
    , 0}},
    {"bucket-list.js", (const unsigned char[]){
#embed "pages/bucket-list.js"
    , 0}},
    {"buckets.js", (const unsigned char[]){
#embed "pages/buckets.js"
    , 0}},
    {"certificates.js", (const unsigned char[]){
#embed "pages/certificates.js"
    , 0}},
    {"coordination.js", (const unsigned char[]){
#embed "pages/coordination.js"
    , 0}},
    {"deletion.js", (const unsigned char[]){
#embed "pages/deletion.js"
    , 0}},
    {"downloads.js", (const unsigned char[]){
#embed "pages/downloads.js"
    , 0}},
    {"editing.js", (const unsigned char[]){
#embed "pages/editing.js"
    , 0}},
    {"encryption.js", (const unsigned char[]){
#embed "pages/encryption.js"
    , 0}},
    {"folder.js", (const unsigned char[]){
#embed "pages/folder.js"
    , 0}},
    {"icon.svg", (const unsigned char[]){
#embed "pages/icon.svg"
    , 0}},
    {"index.html", (const unsigned char[]){
#embed "pages/index.html"
    , 0}},
    {"lifecycle-preview.js", (const unsigned char[]){
#embed "pages/lifecycle-preview.js"
    , 0}},
    {"lifecycle-rule.js", (const unsigned char[]){
#embed "pages/lifecycle-rule.js"
    , 0}},
    {"lifecycle-status.js", (const unsigned char[]){
#embed "pages/lifecycle-status.js"
    , 0}},
    {"lifecycle.js", (const unsigned char[]){
#embed "pages/lifecycle.js"
    , 0}},
    {"lock.js", (const unsigned char[]){
#embed "pages/lock.js"
    , 0}},
    {"mirrors.js", (const unsigned char[]){
#embed "pages/mirrors.js"
    , 0}},
    {"object.js", (const unsigned char[]){
#embed "pages/object.js"
    , 0}},
    {"operations.js", (const unsigned char[]){
#embed "pages/operations.js"
    , 0}},
    {"overview.js", (const unsigned char[]){
#embed "pages/overview.js"
    , 0}},
    {"quotas.js", (const unsigned char[]){
#embed "pages/quotas.js"
    , 0}},
    {"rewind.js", (const unsigned char[]){
#embed "pages/rewind.js"
    , 0}},
    {"settings.js", (const unsigned char[]){
#embed "pages/settings.js"
    , 0}},
    {"sign-in.js", (const unsigned char[]){
#embed "pages/sign-in.js"
    , 0}},
    {"policies.js", (const unsigned char[]){
#embed "pages/policies.js"
    , 0}},
    {"sites.js", (const unsigned char[]){
#embed "pages/sites.js"
    , 0}},
    {"sorting.js", (const unsigned char[]){
#embed "pages/sorting.js"
    , 0}},
    {"stores.js", (const unsigned char[]){
#embed "pages/stores.js"
    , 0}},
    {"style.css", (const unsigned char[]){
#embed "pages/style.css"
    , 0}},
    {"ui.js", (const unsigned char[]){
#embed "pages/ui.js"
    , 0}},
    {"uploads.js", (const unsigned char[]){
#embed "pages/uploads.js"
    , 0}},
    {"user-state.js", (const unsigned char[]){
#embed "pages/user-state.js"
    , 0}},
};

const console_page *console_page_at(unsigned long index) {
    return index < sizeof pages / sizeof pages[0] ? &pages[index] : NULL;
}
