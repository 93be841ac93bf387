// The file system that RocksDB sees. It keeps the file SYNCED (docs/formats/metadata.md), which `RocksDBSyncedLengths` reads.
// It does not support the options that recycle or archive logs, limit the rate of deletions, or replace fdatasync with fsync.
#include "CRocksDBControl.h"
#include "version.h"

#include <rocksdb/file_system.h>
#include <rocksdb/options.h>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <bit>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>

// From CChecksum, whose header is for C.
extern "C" uint32_t cchecksum_crc32c(uint32_t crc, const void *bytes, size_t count);

// As in control.cpp.
struct rocksdb_options_t {
    rocksdb::Options rep;
};

namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

// The file that a path led to when we opened it.
class OpenedFile {
  public:
    explicit OpenedFile(const std::string &path = "") : path(path), isKnown(stat(path.c_str(), &opened) == 0) {}

    // Whether something has deleted it, replaced it, or cut it to less than this length. One answer is not enough to say so.
    bool isLost(uint64_t length = 0) const { return isKnown && seemsLost(length) && seemsLost(length); }
    std::string loss() const { return "something has deleted, replaced or truncated " + path; }

  private:
    bool seemsLost(uint64_t length) const {
        struct stat now;
        if (stat(path.c_str(), &now) != 0) return errno == ENOENT;
        return now.st_ino != opened.st_ino || now.st_dev != opened.st_dev || uint64_t(now.st_size) < length;
    }

    std::string path;
    struct stat opened = {};
    bool isKnown;
};

// The file may claim less than is on the disk, but never more. So a length is written after the sync that it reports, and needs no
// sync of its own, while an entry is durably removed before its log is deleted. If the file cannot be updated, it is removed.
class SyncedLengths {
  public:
    explicit SyncedLengths(const std::string &directory) : directory(directory), path(directory + "/SYNCED") {}

    ~SyncedLengths() {
        if (descriptor >= 0) {
            fdatasync(descriptor);
            close(descriptor);
        }
        if (directoryDescriptor >= 0) close(directoryDescriptor);
    }

    // Called when CURRENT names a new manifest. Until then, the file of the last opening still applies.
    void takeOver() {
        const std::lock_guard lock(mutex);
        // That file may belong to another user, or be a hard link that a copy of the store shares.
        if (!isKept) unlink(path.c_str());
        isKept = true;
        save(true);
    }

    void record(uint64_t file, uint64_t length) {
        const std::lock_guard lock(mutex);
        Entry *const known = find(file);
        Entry *const entry = known ? known : find(0);
        if (!entry) return;
        *entry = {file, length};
        if (isKept) save(!known);
    }

    // For when this file may have been deleted, or replaced by an older copy.
    void rewrite() {
        const std::lock_guard lock(mutex);
        if (isKept) save(true);
    }

    // Returns false if the disk may still have the entry.
    bool forget(uint64_t file) {
        const std::lock_guard lock(mutex);
        Entry *const entry = find(file);
        if (entry) *entry = {};
        return !isKept || (!entry && descriptor >= 0) || save(true);
    }

  private:
    struct Entry {
        uint64_t file, length;
    };

    // One sector, so that a power loss is unlikely to tear it.
    struct {
        uint64_t checksum = 0, layout = 1;
        Entry entries[31] = {};
    } contents;
    static_assert(sizeof contents == 512 && std::endian::native == std::endian::little);

    Entry *find(uint64_t file) {
        const auto found = std::ranges::find(contents.entries, file, &Entry::file);
        return found == std::end(contents.entries) ? nullptr : found;
    }

    // Returns whether the file is now up to date or gone.
    bool save(bool isDurable) {
        if (descriptor < 0 || (isDurable && opened.isLost())) {
            if (descriptor >= 0) close(descriptor);
            descriptor = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0644);
            opened = OpenedFile(path);
            isDurable = true;
        }
        contents.checksum = cchecksum_crc32c(0, &contents.layout, sizeof contents - sizeof contents.checksum);
        // RocksDB syncs a new log before the directory that names it.
        if (descriptor >= 0 && (!isDurable || syncDirectory()) && pwrite(descriptor, &contents, sizeof contents, 0) == sizeof contents &&
            (!isDurable || fdatasync(descriptor) == 0)) {
            return true;
        }
        if (descriptor >= 0) close(descriptor);
        descriptor = -1;
        return (unlink(path.c_str()) == 0 || errno == ENOENT) && syncDirectory();
    }

    // The directory stays open, so that this also works when the process has run out of descriptors.
    bool syncDirectory() {
        if (directoryDescriptor < 0) directoryDescriptor = open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return directoryDescriptor >= 0 && fsync(directoryDescriptor) == 0;
    }

    const std::string directory, path;
    std::mutex mutex;
    int descriptor = -1, directoryDescriptor = -1;
    OpenedFile opened;
    bool isKept = false;
};

// What the logs and manifests of one store share.
struct Tracking {
    explicit Tracking(const std::string &directory) : lengths(directory) {}

    SyncedLengths lengths;
    std::shared_ptr<rocksdb::Logger> logger;
    std::atomic<bool> needsFlush = false;
    std::mutex manifestMutex;
    OpenedFile manifest;
};

// A write-ahead log or a manifest. We never sync one during a write, so each synced length is the end of a record.
class TrackedFile final : public rocksdb::FSWritableFileOwnerWrapper {
  public:
    TrackedFile(std::unique_ptr<rocksdb::FSWritableFile> plain, const std::string &path, uint64_t file, Tracking &store)
        : FSWritableFileOwnerWrapper(std::move(plain)), opened(path), file(file), store(store) {
        const std::lock_guard lock(store.manifestMutex);
        if (isManifest()) store.manifest = opened;
    }

    // RocksDB calls the other overload only with `checksum_handoff_file_types`.
    using FSWritableFileOwnerWrapper::Append;

    // The check comes first, because a write makes a truncated file long again.
    IOStatus Append(const rocksdb::Slice &data, const IOOptions &options, IODebugContext *context) override {
        if (!isLost && opened.isLost(GetFileSize(options, context))) {
            store.lengths.rewrite();
            // A flush saves the commits of a lost log, unless the manifest that would record it is lost too.
            const std::lock_guard lock(store.manifestMutex);
            if (isManifest() || store.manifest.isLost()) return IOStatus::IOError(store.manifest.loss());
            rocksdb::Error(store.logger, "%s; saving its writes from memory", opened.loss().c_str());
            store.needsFlush = isLost = true;
        }
        return target()->Append(data, options, context);
    }

    IOStatus Sync(const IOOptions &options, IODebugContext *context) override {
        const uint64_t length = GetFileSize(options, context);
        IOStatus status = target()->Sync(options, context);
        if (status.ok() && length > 0) store.lengths.record(file, length);
        return status;
    }

  private:
    bool isManifest() const { return file % 2 == 1; }

    const OpenedFile opened;
    const uint64_t file;
    Tracking &store;
    bool isLost = false;
};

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
        IOStatus status = target()->NewWritableFile(path, options, result, context);
        const uint64_t file = trackedFile(path);
        if (status.ok() && file) *result = std::make_unique<TrackedFile>(std::move(*result), path, file, store);
        return status;
    }

    IOStatus RenameFile(const std::string &from, const std::string &to, const IOOptions &options, IODebugContext *context) override {
        IOStatus status = target()->RenameFile(from, to, options, context);
        if (status.ok() && to == directory / "CURRENT") store.lengths.takeOver();
        return status;
    }

    IOStatus DeleteFile(const std::string &path, const IOOptions &options, IODebugContext *context) override {
        const uint64_t file = trackedFile(path);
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
    auto *const made = new crocksdb_file_system{Tracking(directory), nullptr};
    made->store.logger = options->rep.info_log;
    made->env = rocksdb::NewCompositeEnv(std::make_shared<StoreFileSystem>(directory, made->store));
    options->rep.env = made->env.get();
    return made;
}

bool crocksdb_file_system_take_lost_log(crocksdb_file_system *file_system) {
    return file_system && file_system->store.needsFlush.exchange(false);
}

void crocksdb_file_system_save_lengths(crocksdb_file_system *file_system) {
    if (file_system) file_system->store.lengths.rewrite();
}

void crocksdb_file_system_destroy(crocksdb_file_system *file_system) { delete file_system; }
