// Exits with 0 if the check of a store's tables fails without descriptors, and passes with them. If it gave up silently, the opening
// could succeed a moment later with the tables unchecked. script/check-rocksdb runs it.
#include <CRocksDBControl.h>
#include <rocksdb/c.h>
#include <sys/resource.h>

int main(int count, char **arguments) {
    if (count != 2) return 64;
    rocksdb_options_t *options = rocksdb_options_create();
    char *error = NULL;
    crocksdb_check_table_sizes(options, arguments[1], &error);
    if (error || setrlimit(RLIMIT_NOFILE, &(struct rlimit){3, 3}) != 0) return 1;
    crocksdb_check_table_sizes(options, arguments[1], &error);
    return error ? 0 : 1;
}
