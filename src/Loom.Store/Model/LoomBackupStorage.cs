using System.Buffers;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Loom.Administration;

/// <summary>
/// A flat place for backup files, such as a prefix in a blob container. Derive from this class to keep backups in a
/// service of your choice, and pass an instance to <see cref="LoomOptions.BackupStorage"/> or to the methods of
/// <see cref="LoomBackup"/>. A folder needs no storage (pass its path), and the package Loom.S3 has one for
/// S3-compatible servers.
/// </summary>
/// <remarks>
/// <para>
/// Implement the five abstract methods. Loom does the rest: encryption, tests, the archive and retention. To save the
/// backup NAME, Loom calls <see cref="WriteAsync(string, Stream, CancellationToken)"/> for NAME.part, reads that file
/// back and tests it, calls <see cref="PublishAsync"/>, reads NAME back, deletes NAME.part, and looks for NAME in
/// <see cref="ListAsync"/>. Old backups are deleted only after all of that has succeeded.
/// </para>
/// <para>
/// A name never contains a slash. Methods may be called from several threads at once, and each call must see what
/// earlier calls have completed. They may throw any exception: the caller gets an <see cref="IOException"/> with its
/// message, and that message is logged, so it must not contain a secret. Loom does not dispose of a storage.
/// </para>
/// </remarks>
public abstract class LoomBackupStorage
{
    /// <summary>The end of the name under which a backup is written and tested, before it is published.</summary>
    public const string TemporarySuffix = ".part";

    // A listing that never ends must not use up the memory of a member.
    private const int MaxEntries = 1_000_000;

    /// <summary>
    /// Initializes the storage. A constructor should not call the service, which may be down at a start.
    /// </summary>
    /// <param name="location">The text for <see cref="Location"/>, usually a URL. It must not contain
    /// credentials.</param>
    protected LoomBackupStorage(string location)
    {
        ArgumentNullException.ThrowIfNull(location);
        Location = location;
    }

    /// <summary>
    /// Where the backups are, as logs and errors show it. The path of a backup is this text, a slash and the backup's
    /// name. If the location has a query ("?…"), the query stays at the end.
    /// </summary>
    public string Location { get; }

    /// <summary>
    /// How long Loom waits for one call, or for the next piece of an upload or a download. After that, Loom cancels the
    /// call's token and fails with an <see cref="IOException"/>, also if the call never returns. The default is 10
    /// minutes. Raise it if <see cref="PublishAsync"/> needs longer for your largest backup.
    /// </summary>
    /// <value>A positive time of at most 24 days, or <see cref="System.Threading.Timeout.InfiniteTimeSpan"/>.</value>
    public TimeSpan Timeout
    {
        get;
        init
        {
            if (value != System.Threading.Timeout.InfiniteTimeSpan)
            {
                ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero);
                ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(24));
            }

            field = value;
        }
    } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// The names that this process is saving now. Two backups of one name would share their temporary file.
    /// </summary>
    internal ConcurrentDictionary<string, bool> NamesInUse { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Lists all files directly in the storage, in any order, including temporary files and those of other programs.
    /// </summary>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <returns>
    /// An entry for each file. Remove your folder or prefix from the names, and leave out what is in subfolders: Loom
    /// refuses a listing in which a name contains a slash.
    /// </returns>
    /// <remarks>
    /// Throw if the service cannot be reached. Never return an empty or partial list instead, because a member without
    /// data takes an empty list as proof that there is no earlier cluster to restore.
    /// </remarks>
    public abstract IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(CancellationToken cancellationToken);

    /// <summary>Opens a file for reading from its first byte.</summary>
    /// <param name="name">The name of the file.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A new stream, which Loom disposes of. It need not be seekable or know its length.</returns>
    /// <exception cref="FileNotFoundException">
    /// The file does not exist. Prefer this type, because Loom then skips a listed file that another member has just
    /// deleted.
    /// </exception>
    public abstract Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken);

    /// <summary>
    /// Stores all of <paramref name="content"/> as a file, replacing any file of that name. Returns when the file is
    /// durable. The write need not be atomic: after a failure, Loom calls <see cref="DeleteAsync"/>.
    /// </summary>
    /// <param name="name">The name of the file. It ends with <see cref="TemporarySuffix"/>.</param>
    /// <param name="content">
    /// The bytes, which are produced while you read them. The stream can be read once, cannot seek, and has no length.
    /// It may be larger than the memory.
    /// </param>
    /// <param name="cancellationToken">Cancels the upload.</param>
    public abstract Task WriteAsync(string name, Stream content, CancellationToken cancellationToken);

    /// <summary>
    /// Gives a tested file its final name, by a rename or a copy. The step should be atomic, so that readers see the
    /// whole file under <paramref name="name"/> or nothing of it. Returns when the result is durable.
    /// </summary>
    /// <param name="temporaryName">The file that was written. You may leave it in place, because Loom deletes
    /// it.</param>
    /// <param name="name">The final name.</param>
    /// <param name="overwrite">
    /// Whether an existing file may be replaced. If false, Loom has just checked that the name is free; throw if your
    /// service finds it taken all the same.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public abstract Task PublishAsync(
        string temporaryName,
        string name,
        bool overwrite,
        CancellationToken cancellationToken
    );

    /// <summary>Deletes the one file that has exactly this name. Does nothing if there is no such file.</summary>
    /// <param name="name">The name of a temporary file or of a backup.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public abstract Task DeleteAsync(string name, CancellationToken cancellationToken);

    /// <summary>
    /// Stores a small file atomically, and returns when it is durable. Loom calls it about once a second, for a piece of
    /// the archive. The default writes, publishes and deletes a temporary file; override it if one request can do that.
    /// </summary>
    /// <param name="name">The final name. If such a file exists, it is from a retry and may be replaced.</param>
    /// <param name="content">The bytes, usually less than 9 MiB. Do not use them after you have returned.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public virtual async Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
    {
        string temporaryName = name + TemporarySuffix;
        using Stream stream = PipeReader.Create(new ReadOnlySequence<byte>(content)).AsStream();
        await WriteAsync(temporaryName, stream, content.Length, cancellationToken).ConfigureAwait(false);
        await PublishAsync(temporaryName, name, overwrite: true, cancellationToken).ConfigureAwait(false);
        await DeleteAsync(temporaryName, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Returns the length of a file in bytes. The default searches <see cref="ListAsync"/>; override it to save that
    /// listing.
    /// </summary>
    /// <param name="name">The name of the file.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="FileNotFoundException">The file does not exist. An override must use this type: it tells Loom
    /// that a name is free.</exception>
    public virtual async Task<long> GetSizeAsync(string name, CancellationToken cancellationToken)
    {
        List<LoomBackupStorageEntry> entries = await CollectEntriesAsync(cancellationToken).ConfigureAwait(false);
        return entries.Find(entry => entry.Name == name)?.SizeBytes
            ?? throw new FileNotFoundException($"{PathOf(name)} does not exist.");
    }

    /// <summary>
    /// Opens a file of which Loom reads only the first bytes, to see whether it is a backup. The default calls
    /// <see cref="OpenReadAsync"/>; override it if a ranged download is cheaper.
    /// </summary>
    /// <param name="name">The name of a file that is not empty.</param>
    /// <param name="length">How many bytes Loom reads at most. The file may be shorter.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A new stream, which Loom disposes of.</returns>
    public virtual Task<Stream> OpenHeaderAsync(string name, int length, CancellationToken cancellationToken) =>
        OpenReadAsync(name, cancellationToken);

    /// <summary>
    /// Lists the unfinished uploads that take up space but do not appear in <see cref="ListAsync"/>, such as the
    /// multipart uploads of an S3-compatible server. A member passes those that it has left itself to
    /// <see cref="DeleteAsync"/>. The default lists none.
    /// </summary>
    /// <param name="cancellationToken">Cancels the listing.</param>
    /// <returns>The temporary name of each upload.</returns>
    public virtual async IAsyncEnumerable<string> ListUnfinishedUploadsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        yield break;
    }

    /// <summary>
    /// Writes a file whose approximate size is known (0 if not), so that a folder can check its free space.
    /// </summary>
    internal virtual Task WriteAsync(
        string name,
        Stream content,
        long expectedBytes,
        CancellationToken cancellationToken
    ) => WriteAsync(name, content, cancellationToken);

    /// <summary>
    /// Returns the path or URL of a file, as reports show it and as <see cref="LoomOptions.RestoreFrom"/> takes it.
    /// </summary>
    internal virtual string PathOf(string name)
    {
        string place = Location.Split('?')[0];
        string separator = place.EndsWith('/') ? "" : "/";
        return place + separator + name + Location[place.Length..];
    }

    /// <summary>
    /// Reads the whole listing. It drops repeated names, because retention would count one backup twice.
    /// </summary>
    /// <exception cref="IOException">A name is a path. Skipping it would hide a backup, and shortening it could invent
    /// one.</exception>
    internal async Task<List<LoomBackupStorageEntry>> CollectEntriesAsync(CancellationToken cancellationToken)
    {
        Dictionary<string, LoomBackupStorageEntry> entries = new(StringComparer.Ordinal);
        int count = 0;
        await foreach (LoomBackupStorageEntry entry in ListAsync(cancellationToken).ConfigureAwait(false))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (IsPath(entry.Name))
            {
                throw new IOException(
                    $"{GetType().Name}.ListAsync returned '{entry.Name}'. It must return names without a folder or prefix, and nothing from subfolders."
                );
            }

            count++;
            if (count > MaxEntries)
            {
                throw new IOException($"{Location} lists more than a million files. Give the backups their own place.");
            }

            entries[entry.Name] = entry;
        }

        return [.. entries.Values];
    }

    /// <summary>Returns whether a name contains a folder.</summary>
    internal static bool IsPath(string name) => name.AsSpan().ContainsAny('/', Path.DirectorySeparatorChar);
}
