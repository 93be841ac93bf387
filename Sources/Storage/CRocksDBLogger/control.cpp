#include "CRocksDBControl.h"

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/table.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

// What the handles of the C interface point to (db/c.cc, the same in 7.8 and 9.11).
struct rocksdb_t {
    rocksdb::DB *rep;
};
struct rocksdb_column_family_handle_t {
    rocksdb::ColumnFamilyHandle *rep;
};
struct rocksdb_iterator_t {
    rocksdb::Iterator *rep;
};
struct rocksdb_options_t {
    rocksdb::Options rep;
};
struct rocksdb_writebatch_t {
    rocksdb::WriteBatch rep;
};

namespace {

using rocksdb::BackgroundErrorReason;
using rocksdb::Status;

void report(const Status &status, char **error) {
    if (!status.ok()) *error = strdup(status.ToString().c_str());
}

// Whether space or descriptors were lacking for a table or a blob file. Such a file is not part of the store until the manifest names it.
bool isShortage(const Status &error) {
    if (!error.IsIOError()) return false;
    // Only a full disk has a code of its own. The file and the other errors of the system come as text.
    const std::string text = error.ToString();
    const auto says = [&](const char *part) { return text.find(part) != std::string::npos; };
    if (!says(".sst:") && !says(".blob:")) return false;
    return error.IsNoSpace() || says(std::strerror(EDQUOT)) || says(std::strerror(EMFILE)) || says(std::strerror(ENFILE));
}

// Left alone, RocksDB resumes by itself once a full disk has room again. In 7.8 that is not safe: docs/decisions/0001 lists why.
class FinalWriteErrors final : public rocksdb::EventListener {
  public:
    void OnBackgroundError(BackgroundErrorReason reason, Status *error) override {
        if (reason == BackgroundErrorReason::kCompaction && isShortage(*error)) {
            *error = Status::OK();
        } else if (error->severity() < Status::Severity::kFatalError) {
            *error = Status(*error, Status::Severity::kFatalError);
        }
    }

    void OnErrorRecoveryBegin(BackgroundErrorReason, Status, bool *resumes) override { *resumes = false; }
};

// RocksDB 7.8 cannot change the layout of new tables while a database is open, so this chooses between two factories.
class SwitchingTables final : public rocksdb::TableFactory {
  public:
    std::atomic<bool> partitions{false};

    explicit SwitchingTables(std::shared_ptr<rocksdb::TableFactory> factory) : whole(std::move(factory)) {
        auto options = *whole->GetOptions<rocksdb::BlockBasedTableOptions>();
        options.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
        options.partition_filters = true;
        partitioned.reset(rocksdb::NewBlockBasedTableFactory(options));
    }

    // The name goes into the options file, where RocksDB's tools must recognize it.
    const char *Name() const override { return whole->Name(); }
    const rocksdb::Customizable *Inner() const override { return whole.get(); }
    bool IsDeleteRangeSupported() const override { return true; }

    Status NewTableReader(
        const rocksdb::ReadOptions &reading, const rocksdb::TableReaderOptions &options,
        std::unique_ptr<rocksdb::RandomAccessFileReader> &&file, uint64_t size, std::unique_ptr<rocksdb::TableReader> *reader,
        bool prefetches) const override {
        return whole->NewTableReader(reading, options, std::move(file), size, reader, prefetches);
    }

    rocksdb::TableBuilder *NewTableBuilder(const rocksdb::TableBuilderOptions &options, rocksdb::WritableFileWriter *file) const override {
        return (partitions ? partitioned : whole)->NewTableBuilder(options, file);
    }

  private:
    std::shared_ptr<rocksdb::TableFactory> whole, partitioned;
};

// RocksDB's capped prefix, except that keys of some lengths have none.
class HintPrefix final : public rocksdb::SliceTransform {
  public:
    HintPrefix(size_t length, size_t from, size_t to) : capped(rocksdb::NewCappedPrefixTransform(length)), from(from), to(to) {}

    // These go into the options file, too.
    const char *Name() const override { return capped->Name(); }
    std::string GetId() const override { return capped->GetId(); }

    rocksdb::Slice Transform(const rocksdb::Slice &key) const override { return capped->Transform(key); }
    bool InDomain(const rocksdb::Slice &key) const override { return key.size() < from || key.size() >= to; }

  private:
    std::unique_ptr<const rocksdb::SliceTransform> capped;
    size_t from, to;
};

// Copies the key at which an iterator found a record or gave up. Copies nothing at either end of the family.
Status copyPosition(rocksdb::Iterator &iterator, const char **key, size_t *count) {
    if (!iterator.Valid() && !iterator.status().IsIncomplete()) return iterator.status();
    std::string found;
    const Status status = iterator.GetProperty("rocksdb.iterator.internal-key", &found);
    *key = static_cast<char *>(std::memcpy(std::malloc(found.size() + 1), found.data(), found.size()));
    *count = found.size();
    return status;
}

}  // namespace

rocksdb_writebatch_t *crocksdb_writebatch_create(size_t byte_count) { return new rocksdb_writebatch_t{rocksdb::WriteBatch(byte_count)}; }

void crocksdb_make_write_errors_final(rocksdb_options_t *options) {
    options->rep.listeners.push_back(std::make_shared<FinalWriteErrors>());
    options->rep.max_bgerror_resume_count = 0;
}

void crocksdb_use_insert_hints(rocksdb_options_t *options, size_t prefix_length, size_t except_from, size_t except_to) {
    options->rep.memtable_insert_with_hint_prefix_extractor = std::make_shared<HintPrefix>(prefix_length, except_from, except_to);
}

void crocksdb_allow_partitions(rocksdb_options_t *options) {
    options->rep.table_factory = std::make_shared<SwitchingTables>(options->rep.table_factory);
}

void crocksdb_partition_new_tables(rocksdb_options_t *options, bool is_on) {
    static_cast<SwitchingTables &>(*options->rep.table_factory).partitions = is_on;
}

void crocksdb_flush(
    rocksdb_t *database, rocksdb_column_family_handle_t *const *families, size_t count, bool may_stall_writes, char **error) {
    std::vector<rocksdb::ColumnFamilyHandle *> handles;
    for (size_t index = 0; index < count; index++) handles.push_back(families[index]->rep);
    rocksdb::FlushOptions options;
    options.allow_write_stall = may_stall_writes;
    report(database->rep->Flush(options, handles), error);
}

void crocksdb_limit_compactions(rocksdb_t *database, uint64_t byte_count) {
    // RocksDB begins a compaction if its files, the compaction's input and a buffer together stay below a maximum. A flush that passes
    // the maximum is an error, so the maximum is out of reach, and the buffer takes up all of it but `byte_count`.
    constexpr uint64_t maximum = uint64_t(1) << 62;
    const auto manager = database->rep->GetDBOptions().sst_file_manager;
    manager->SetMaxAllowedSpaceUsage(maximum);
    const uint64_t unused = maximum - manager->GetTotalSize();
    manager->SetCompactionBufferSize(unused - std::min(unused, byte_count));
}

void crocksdb_set_blob_age_cutoff(rocksdb_t *database, rocksdb_column_family_handle_t *family, double share, char **error) {
    report(database->rep->SetOptions(family->rep, {{"blob_garbage_collection_age_cutoff", std::to_string(share)}}), error);
}

bool crocksdb_compact_tables(
    rocksdb_t *database, rocksdb_column_family_handle_t *family, const uint64_t *numbers, size_t count, int level,
    uint64_t table_byte_count, char **error) {
    std::vector<std::string> names;
    for (size_t index = 0; index < count; index++) names.push_back("/" + std::to_string(numbers[index]) + ".sst");
    rocksdb::CompactionOptions options;
    // This value stands for the family's own compression.
    options.compression = rocksdb::kDisableCompressionOption;
    options.output_file_size_limit = table_byte_count;
    // After a failed write of the manifest nobody knows whether it names the old tables or the new ones. RocksDB's own compactions keep
    // both then, but `CompactFiles` would remove the new ones.
    Status status = database->rep->DisableFileDeletions();
    if (status.ok()) {
        status = database->rep->CompactFiles(options, family->rep, names, level);
        if (!status.IsIOError() || isShortage(status)) database->rep->EnableFileDeletions(false).PermitUncheckedError();
    }
    if (!status.IsAborted() && !status.IsInvalidArgument()) report(status, error);
    return status.ok();
}

bool crocksdb_table_fails_with(const char *path, const char *text) {
    return rocksdb::SstFileReader(rocksdb::Options()).Open(path).ToString().find(text) != std::string::npos;
}

void crocksdb_begin_counting_skips() {
    rocksdb::SetPerfLevel(rocksdb::kEnableCount);
    const auto counters = rocksdb::get_perf_context();
    counters->internal_delete_skipped_count = counters->internal_key_skipped_count = 0;
}

size_t crocksdb_end_counting_skips() {
    rocksdb::SetPerfLevel(rocksdb::kDisable);
    const auto counters = rocksdb::get_perf_context();
    return counters->internal_delete_skipped_count + counters->internal_key_skipped_count;
}

const char *crocksdb_iter_gave_up_at(rocksdb_iterator_t *iterator, size_t *count) {
    const char *key = nullptr;
    if (!iterator->rep->status().IsIncomplete() || copyPosition(*iterator->rep, &key, count).ok()) return key;
    std::free(const_cast<char *>(key));
    return nullptr;
}

size_t crocksdb_measure_gap(
    rocksdb_t *database, rocksdb_column_family_handle_t *family, const char *key, size_t key_count, size_t count_max,
    crocksdb_gap *gap, char **error) {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    options.ignore_range_deletions = true;
    options.max_skippable_internal_keys = count_max;
    const std::unique_ptr<rocksdb::Iterator> iterator(database->rep->NewIterator(options, family->rep));
    const rocksdb::Slice start(key, key_count);
    crocksdb_begin_counting_skips();
    iterator->SeekForPrev(start);
    if (iterator->Valid() && iterator->key() == start) iterator->Prev();
    Status status = copyPosition(*iterator, &gap->after, &gap->after_count);
    // Going backwards, RocksDB includes the deletions in its count of skipped keys.
    rocksdb::get_perf_context()->internal_delete_skipped_count = 0;
    if (status.ok()) {
        iterator->Seek(start);
        status = copyPosition(*iterator, &gap->before, &gap->before_count);
    }
    report(status, error);
    return crocksdb_end_counting_skips();
}

crocksdb_files crocksdb_files_create(rocksdb_t *database, rocksdb_column_family_handle_t *family, crocksdb_gap gap) {
    rocksdb::ColumnFamilyMetaData found;
    database->rep->GetColumnFamilyMetaData(family->rep, &found);
    std::vector<std::string> keys;
    for (const auto &level : found.levels) {
        for (const auto &table : level.files) keys.insert(keys.end(), {table.smallestkey, table.largestkey});
    }
    std::sort(keys.begin(), keys.end());
    const auto place = [&](const std::string &key) { return size_t(std::lower_bound(keys.begin(), keys.end(), key) - keys.begin()); };

    crocksdb_files files{
        new crocksdb_table[keys.size() / 2], 0, new crocksdb_blob_file[found.blob_files.size()], 0, int(found.levels.size())};
    for (const auto &level : found.levels) {
        for (const auto &table : level.files) {
            const bool overlaps = (!gap.after || rocksdb::Slice(gap.after, gap.after_count).compare(table.largestkey) < 0) &&
                                  (!gap.before || rocksdb::Slice(gap.before, gap.before_count).compare(table.smallestkey) > 0);
            files.tables[files.table_count++] = {
                table.file_number, table.size, table.num_entries, table.num_deletions, table.largest_seqno,
                table.oldest_blob_file_number, place(table.smallestkey), place(table.largestkey), level.level, overlaps};
        }
    }
    for (const auto &file : found.blob_files) {
        files.blob_files[files.blob_file_count++] = {
            file.blob_file_number, file.total_blob_count, file.total_blob_bytes, file.garbage_blob_bytes};
    }
    return files;
}

void crocksdb_files_destroy(crocksdb_files files) {
    delete[] files.tables;
    delete[] files.blob_files;
}
