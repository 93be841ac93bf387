#include "CRocksDBControl.h"
#include "version.h"

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/sst_file_manager.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/sst_partitioner.h>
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

// What the handles of the C interface point to (db/c.cc). From 7.8 to 10, each begins with this member.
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

// Undoes one call of `DisableFileDeletions`, and not those of other threads.
Status enableFileDeletions(rocksdb::DB &database) {
#if ROCKSDB_IS_BEFORE(9, 0)
    return database.EnableFileDeletions(/* force */ false);
#else
    return database.EnableFileDeletions();
#endif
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

// Left alone, RocksDB resumes by itself once a full disk has room again. That is not safe in any version:
// docs/internals/rocksdb.md lists why.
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

// Changes the layout of new tables while a database is open, by choosing between two factories. `SetOptions` can do that since 9.8,
// but it holds up writes, and before 9.11 its changes can be reverted.
class SwitchingTables final : public rocksdb::TableFactory {
  public:
    // Shared with clones.
    const std::shared_ptr<std::atomic<bool>> partitions;

    SwitchingTables(std::shared_ptr<rocksdb::TableFactory> factory, std::shared_ptr<std::atomic<bool>> partitions)
        : partitions(std::move(partitions)), whole(std::move(factory)) {
        auto options = *whole->GetOptions<rocksdb::BlockBasedTableOptions>();
        options.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
        options.partition_filters = true;
        partitioned.reset(rocksdb::NewBlockBasedTableFactory(options));
    }

    // The name goes into the options file, where RocksDB's tools must recognize it.
    const char *Name() const override { return whole->Name(); }
    const rocksdb::Customizable *Inner() const override { return whole.get(); }
    bool IsDeleteRangeSupported() const override { return true; }

#if !ROCKSDB_IS_BEFORE(9, 8)
    std::unique_ptr<rocksdb::TableFactory> Clone() const override { return std::make_unique<SwitchingTables>(whole->Clone(), partitions); }
#endif

    Status NewTableReader(
        const rocksdb::ReadOptions &reading, const rocksdb::TableReaderOptions &options,
        std::unique_ptr<rocksdb::RandomAccessFileReader> &&file, uint64_t size, std::unique_ptr<rocksdb::TableReader> *reader,
        bool prefetches) const override {
        return whole->NewTableReader(reading, options, std::move(file), size, reader, prefetches);
    }

    rocksdb::TableBuilder *NewTableBuilder(const rocksdb::TableBuilderOptions &options, rocksdb::WritableFileWriter *file) const override {
        return (*partitions ? partitioned : whole)->NewTableBuilder(options, file);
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

// After 7.8, a compaction can begin a table at the remainder of a deleted range. The manifest then records a first key whose type
// differs between versions, and an older RocksDB rejects the whole store as corrupt. This begins tables only at other keys.
class PortableCuts final : public rocksdb::SstPartitionerFactory {
  public:
    // A size limit at which RocksDB never ends a table by itself.
    static constexpr uint64_t unlimited = uint64_t(1) << 50;

    explicit PortableCuts(uint64_t tableByteCount) : tableByteCount(tableByteCount) {}

    const char *Name() const override { return "PortableCuts"; }

    std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(const rocksdb::SstPartitioner::Context &) const override {
        return std::make_unique<Cutter>(tableByteCount);
    }

  private:
    struct Cutter final : rocksdb::SstPartitioner {
        const uint64_t tableByteCount;

        explicit Cutter(uint64_t tableByteCount) : tableByteCount(tableByteCount) {}

        const char *Name() const override { return "PortableCuts"; }
        bool CanDoTrivialMove(const rocksdb::Slice &, const rocksdb::Slice &) override { return true; }

        rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest &request) override {
            if (request.current_output_file_size < tableByteCount) return rocksdb::kNotRequired;
            // The slice points into an internal key, in which the type follows the user's key.
            const rocksdb::Slice &key = *request.current_user_key;
            const uint8_t type = key.data()[key.size()];
            constexpr uint8_t deletion = 0, value = 1, blob = 0x11;
            const bool isRecord = type == deletion || type == value || type == blob;
            return isRecord && key != *request.prev_user_key ? rocksdb::kRequired : rocksdb::kNotRequired;
        }
    };

    const uint64_t tableByteCount;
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
    // With `PortableCuts`, each new table would reserve the size of the compaction's whole input, and could make a flush fail.
    options->rep.allow_fallocate = ROCKSDB_IS_BEFORE(7, 9);
}

void crocksdb_use_insert_hints(rocksdb_options_t *options, size_t prefix_length, size_t except_from, size_t except_to) {
    options->rep.memtable_insert_with_hint_prefix_extractor = std::make_shared<HintPrefix>(prefix_length, except_from, except_to);
}

void crocksdb_allow_range_deletions(rocksdb_options_t *options) {
    if (ROCKSDB_IS_BEFORE(7, 9)) return;
    options->rep.sst_partitioner_factory = std::make_shared<PortableCuts>(options->rep.target_file_size_base);
    // RocksDB's own reasons to end a table are its size, its overlap with the next level, and the age of the input.
    options->rep.target_file_size_base = options->rep.max_compaction_bytes = PortableCuts::unlimited;
    options->rep.ttl = 0;
}

void crocksdb_allow_partitions(rocksdb_options_t *options) {
    options->rep.table_factory = std::make_shared<SwitchingTables>(options->rep.table_factory, std::make_shared<std::atomic<bool>>(false));
}

void crocksdb_partition_new_tables(rocksdb_options_t *options, bool is_on) {
    *static_cast<SwitchingTables &>(*options->rep.table_factory).partitions = is_on;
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
    const Status status = database->rep->SetOptions(family->rep, {{"blob_garbage_collection_age_cutoff", std::to_string(share)}});
    // Since 8.8 it is an error if the options file cannot be written, as on a full disk. The change is in effect, and we never read
    // that file.
    if (status.ToString().find("Unable to persist options") == std::string::npos) report(status, error);
}

bool crocksdb_compact_tables(
    rocksdb_t *database, rocksdb_column_family_handle_t *family, const uint64_t *numbers, size_t count, int level,
    uint64_t table_byte_count, char **error) {
    std::vector<std::string> names;
    for (size_t index = 0; index < count; index++) names.push_back("/" + std::to_string(numbers[index]) + ".sst");
    rocksdb::CompactionOptions options;
    // This value stands for the family's own compression.
    options.compression = rocksdb::kDisableCompressionOption;
    const bool hasOwnCuts = database->rep->GetOptions(family->rep).sst_partitioner_factory != nullptr;
    options.output_file_size_limit = hasOwnCuts ? PortableCuts::unlimited : table_byte_count;
    // After a failed write of the manifest nobody knows whether it names the old tables or the new ones. RocksDB's own compactions keep
    // both then, but `CompactFiles` would remove the new ones.
    Status status = database->rep->DisableFileDeletions();
    if (status.ok()) {
        status = database->rep->CompactFiles(options, family->rep, names, level);
        if (!status.IsIOError() || isShortage(status)) enableFileDeletions(*database->rep).PermitUncheckedError();
    }
    if (!status.IsAborted() && !status.IsInvalidArgument()) report(status, error);
    return status.ok();
}

void crocksdb_check_table_sizes(const rocksdb_options_t *options, const char *path, char **error) {
#if !ROCKSDB_IS_BEFORE(10, 5)
    // The opening will report a lasting error. After a passing one it could succeed, with the tables unchecked.
    const auto fails = [&](const Status &status) {
        const auto says = [&](int number) { return status.ToString().find(std::strerror(number)) != std::string::npos; };
        // RocksDB reports a denied access as "not found", and wraps some I/O errors in a corruption.
        const bool is_unreadable = status.IsPathNotFound() || status.IsNotFound() ? !options->rep.create_if_missing : status.IsIOError();
        if (is_unreadable || says(EMFILE) || says(ENFILE) || says(ENOMEM) || says(EIO)) report(status, error);
        return !status.ok();
    };
    std::vector<std::string> names;
    if (fails(rocksdb::DB::ListColumnFamilies(options->rep, path, &names))) return;
    std::vector<rocksdb::ColumnFamilyDescriptor> families;
    for (const auto &name : names) families.emplace_back(name, options->rep);
    // Opening for writing would delete the tables that the manifest does not name, and the manifest may be what is wrong.
    std::vector<rocksdb::ColumnFamilyHandle *> handles;
    std::unique_ptr<rocksdb::DB> database;
    if (fails(rocksdb::DB::OpenForReadOnly(options->rep, path, families, &handles, &database))) return;
    for (const auto handle : handles) delete handle;
    std::vector<rocksdb::LiveFileMetaData> tables;
    database->GetLiveFilesMetaData(&tables);
    for (const auto &table : tables) {
        const std::string file = table.directory + "/" + table.relative_filename;
        uint64_t size = 0;
        Status status = options->rep.env->GetFileSize(file, &size);
        if (status.ok() && size != table.size) {
            status = Status::Corruption(file + " has " + std::to_string(size) + " bytes instead of " + std::to_string(table.size));
        }
        if (!status.ok()) return report(status, error);
    }
#endif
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

bool crocksdb_iter_record(const rocksdb_iterator_t *iterator, crocksdb_record *record) {
    if (!iterator->rep->Valid()) return false;
    const rocksdb::Slice key = iterator->rep->key(), value = iterator->rep->value();
    *record = {key.data(), key.size(), value.data(), value.size()};
    // In a block the next record follows the value, and the processor does not foresee such a jump. Prefetching never faults.
    if (value.size() > 256) {
        const uintptr_t end = reinterpret_cast<uintptr_t>(value.data()) + value.size();
        for (uintptr_t at = end; at < end + 256; at += 64) __builtin_prefetch(reinterpret_cast<const void *>(at));
    }
    return true;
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
    options.ignore_range_deletions = ROCKSDB_IS_BEFORE(8, 7);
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
