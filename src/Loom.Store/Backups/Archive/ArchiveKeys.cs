namespace Loom.Store.Backups;

/// <summary>
/// Knows which encryption keys this member has, and which ones the files of the archive need. A file whose key is
/// missing restores nothing, however intact it is (rule B7). It keeps only ids, and any thread may use it.
/// </summary>
internal sealed class ArchiveKeys(LoomOptions options)
{
    // Each costs a request. A member that takes over a long archive learns the rest in later passes.
    private const int MaxBasesReadAtOnce = 16;

    private readonly Lock gate = new();
    private readonly Dictionary<ArchiveFile, string?> ofBases = [];
    private readonly Dictionary<string, ArchiveFile> lastPieces = [];
    private volatile IReadOnlyList<string>? held;

    /// <summary>The ids in the key file when it was last read, oldest first, or null if it has not been read yet.</summary>
    public IReadOnlyList<string>? Held => held;

    /// <summary>The keys of all bases that are known to exist, and of the pieces after them.</summary>
    public string[] Stored
    {
        get
        {
            lock (gate)
            {
                return ofBases.Keys.MinBy(file => (file.Generation, file.Last)) is { } oldest
                    ? [.. ofBases.Values.OfType<string>().Union(KeysAfter(oldest, inLaterGenerations: true))]
                    : [];
            }
        }
    }

    /// <summary>Reads the key file again, so that a rotation needs no restart. Returns null if there is no encryption.</summary>
    public LoomBackupKeys? Load()
    {
        LoomBackupKeys? keys = null;
        try
        {
            keys = BackupSettings.Keys(options);
            return keys;
        }
        finally
        {
            held = keys?.Ids ?? [];
        }
    }

    /// <summary>Returns those of the keys that this member lacks.</summary>
    public string[] Lacking(IEnumerable<string> needed) => [.. needed.Except(held ?? [])];

    /// <summary>Returns the keys with which a base and the pieces after it are encrypted, as far as they are known.</summary>
    public string[] NeededFrom(ArchiveFile start)
    {
        lock (gate)
        {
            IEnumerable<string> ofPieces = KeysAfter(start, inLaterGenerations: false);
            return ofBases.GetValueOrDefault(start) is { } own ? [.. ofPieces.Union([own])] : [.. ofPieces];
        }
    }

    /// <summary>Returns whether this member can decrypt a base. One that has not been looked at counts as readable.</summary>
    public bool Opens(ArchiveFile start)
    {
        lock (gate)
        {
            return ofBases.GetValueOrDefault(start) is not { } id || held?.Contains(id) == true;
        }
    }

    /// <summary>Notes the key of a piece that this member has written or read.</summary>
    public void NotePiece(ArchiveFile piece, string? keyId)
    {
        lock (gate)
        {
            if (keyId is not null && (!lastPieces.TryGetValue(keyId, out ArchiveFile? last) || IsAfter(piece, last)))
            {
                lastPieces[keyId] = piece;
            }
        }
    }

    /// <summary>Finds the keys of the bases that are new in a listing, and forgets the bases that are gone.</summary>
    /// <param name="storage">The place of the archive.</param>
    /// <param name="bases">All bases of this cluster, oldest first.</param>
    /// <param name="token">Cancels the work.</param>
    public async Task NoteBasesAsync(GuardedStorage storage, ArchiveFile[] bases, CancellationToken token)
    {
        ArchiveFile[] unknown;
        lock (gate)
        {
            Array.ForEach([.. ofBases.Keys.Except(bases)], gone => ofBases.Remove(gone));
            unknown = [.. bases.Where(file => !ofBases.ContainsKey(file))];
        }

        foreach (ArchiveFile file in unknown.TakeLast(MaxBasesReadAtOnce).Union(unknown.Take(1)))
        {
            try
            {
                (_, string? id) = await BackupFile.IdentifyAsync(storage, file.Name, token).ConfigureAwait(false);
                lock (gate)
                {
                    ofBases[file] = id;
                }
            }
            catch (FileNotFoundException)
            {
                // It has gone since the listing. The next one shows whether it had expired.
            }
        }
    }

    private static bool IsAfter(ArchiveFile one, ArchiveFile other) =>
        (one.Generation, one.Last, one.Date).CompareTo((other.Generation, other.Last, other.Date)) > 0;

    private IEnumerable<string> KeysAfter(ArchiveFile start, bool inLaterGenerations) =>
        lastPieces
            .Where(use => IsAfter(use.Value, start) && (inLaterGenerations || use.Value.Generation == start.Generation))
            .Select(use => use.Key);
}
