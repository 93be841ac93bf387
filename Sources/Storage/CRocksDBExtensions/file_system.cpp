// The file system that RocksDB sees. It notices when a write-ahead log or a manifest is lost, which RocksDB does not.
// It does not support the options that recycle, archive or track logs, limit the rate of deletions, or replace fdatasync with fsync.
#include "CRocksDBControl.h"
#include "live_logs.h"
#include "synced_lengths.h"
#include "version.h"

#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>

// As in control.cpp.
struct rocksdb_options_t {
    rocksdb::Options rep;
};

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// What the logs and manifests of one store share.
struct Tracking {
    SyncedLengths lengths;
    std::shared_ptr<rocksdb::Logger> logger;
    LiveLogs logs = {};

    // Fails if the manifest is lost. Otherwise, a flush would delete the logs and record its tables nowhere.
    IOStatus check(std::vector<LiveLogs::Loss> *lostLogs = nullptr) {
        for (const auto &loss : logs.losses()) {
            const std::string message = "something has deleted, replaced or truncated " + loss.path;
            if (loss.isNews) {
                lengths.rewrite();
                rocksdb::Error(logger, "%s", message.c_str());
            }
            if (loss.isManifest) return IOStatus::IOError(message);
            if (lostLogs) lostLogs->push_back(loss);
        }
        return IOStatus::OK();
    }
};

// A write-ahead log or a manifest. We never sync one during a write, so each synced length is the end of a record.
class TrackedFile final : public rocksdb::FSWritableFileOwnerWrapper {
  public:
    TrackedFile(std::unique_ptr<rocksdb::FSWritableFile> plain, const std::string &path, uint64_t file, Tracking &store)
        : FSWritableFileOwnerWrapper(std::move(plain)), file(file), store(store) {
        store.logs.add(file, path);
    }

    // RocksDB calls the other overload only with `checksum_handoff_file_types`.
    using FSWritableFileOwnerWrapper::Append;

    // The check before a write to a log is left to the commit, which can act on its result.
    IOStatus Append(const rocksdb::Slice &data, const IOOptions &options, IODebugContext *context) override {
        IOStatus status = LiveLogs::isManifest(file) ? store.check() : IOStatus::OK();
        return status.ok() ? target()->Append(data, options, context) : status;
    }

    IOStatus Sync(const IOOptions &options, IODebugContext *context) override {
        const uint64_t length = GetFileSize(options, context);
        IOStatus status = target()->Sync(options, context);
        if (!status.ok() || length == 0) return status;
        store.lengths.record(file, length);
        store.logs.record(file, length);
        return status;
    }

  private:
    const uint64_t file;
    Tracking &store;
};

// Without our manifest, the directory may hold another store, so no file is then created, replaced or deleted.
// A store that is opened for reading creates, renames and deletes nothing, so it leaves SYNCED alone.
class StoreFileSystem final : public rocksdb::FileSystemWrapper {
  public:
    StoreFileSystem(const std::string &directory, Tracking &store) : FileSystemWrapper(Default()), directory(directory), store(store) {}

    const char *Name() const override { return "StoreFileSystem"; }

    // RocksDB's version takes a denied access for absence, and fails an assertion on errors such as ESTALE.
    IOStatus FileExists(const std::string &path, const IOOptions &, IODebugContext *) override {
        if (access(path.c_str(), F_OK) == 0) return IOStatus::OK();
        const int error = errno;
        return error == ENOENT || error == ENOTDIR ? IOStatus::NotFound() : IOStatus::IOError("While accessing " + path, strerror(error));
    }

    IOStatus NewWritableFile(
        const std::string &path, const rocksdb::FileOptions &options, std::unique_ptr<rocksdb::FSWritableFile> *result,
        IODebugContext *context) override {
        if (IOStatus status = store.check(); !status.ok()) return status;
        IOStatus status = target()->NewWritableFile(path, options, result, context);
        const uint64_t file = trackedFile(path);
        if (status.ok() && file) *result = std::make_unique<TrackedFile>(std::move(*result), path, file, store);
        return status;
    }

    IOStatus RenameFile(const std::string &from, const std::string &to, const IOOptions &options, IODebugContext *context) override {
        if (IOStatus status = store.check(); !status.ok()) return status;
        IOStatus status = target()->RenameFile(from, to, options, context);
        if (status.ok() && to == directory / "CURRENT") store.lengths.takeOver();
        return status;
    }

    IOStatus DeleteFile(const std::string &path, const IOOptions &options, IODebugContext *context) override {
        if (IOStatus status = store.check(); !status.ok()) return status;
        const uint64_t file = trackedFile(path);
        store.logs.remove(file);
        if (file && !store.lengths.forget(file)) return IOStatus::IOError("While updating SYNCED to delete " + path);
        return target()->DeleteFile(path, options, context);
    }

  private:
    // The file's id in SYNCED, or 0 for other files, including those of a checkpoint.
    uint64_t trackedFile(const std::filesystem::path &path) const {
        const std::string name = path.filename(), manifest = "MANIFEST-";
        if (path != directory / name) return 0;
        if (name.starts_with(manifest)) return 2 * std::strtoull(name.c_str() + manifest.size(), nullptr, 10) + 1;
        return name.ends_with(".log") ? 2 * std::strtoull(name.c_str(), nullptr, 10) : 0;
    }

    const std::filesystem::path directory;
    Tracking &store;
};

}  // namespace

struct crocksdb_file_system {
    Tracking store;
    std::unique_ptr<rocksdb::Env> env;
};

crocksdb_file_system *crocksdb_file_system_create(rocksdb_options_t *options, const char *directory) {
    auto *const made = new crocksdb_file_system{{SyncedLengths(directory), options->rep.info_log}, nullptr};
    made->env = rocksdb::NewCompositeEnv(std::make_shared<StoreFileSystem>(directory, made->store));
    options->rep.env = made->env.get();
    return made;
}

bool crocksdb_file_system_has_lost_log(crocksdb_file_system *file_system, char **error) {
    std::vector<LiveLogs::Loss> lost;
    const IOStatus status = file_system->store.check(&lost);
    if (!status.ok()) *error = strdup(status.ToString().c_str());
    return !lost.empty();
}

void crocksdb_file_system_drop_lost_logs(crocksdb_file_system *file_system) {
    std::vector<LiveLogs::Loss> lost;
    if (!file_system->store.check(&lost).ok()) return;
    for (const auto &loss : lost) {
        if (!loss.isNewest) file_system->env->DeleteFile(loss.path).PermitUncheckedError();
    }
}

void crocksdb_file_system_save_lengths(crocksdb_file_system *file_system) {
    file_system->store.lengths.rewrite();
    // The store is closing, so its next check is the last.
    file_system->store.logs.examineAllNext();
}

void crocksdb_file_system_destroy(crocksdb_file_system *file_system) { delete file_system; }
