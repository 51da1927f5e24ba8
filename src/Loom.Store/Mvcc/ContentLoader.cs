namespace Loom.Store.Mvcc;

/// <summary>Builds the <see cref="StateContent"/> of a state that is being loaded, key by key.</summary>
/// <param name="historyVersions">The expected number of versions that a later compaction will drop.</param>
internal sealed class ContentLoader(int historyVersions = 0)
{
    private readonly List<(long Expiry, RecordMark Mark)> expiring = new(historyVersions);
    private readonly List<KeyVersion> newestTombstones = [];
    private ContentSums sums;

    /// <summary>The hash, count and size of all versions of keys that were added so far.</summary>
    public ContentSums Sums => sums;

    /// <summary>The hash, count and size of only the current version of each live key that was added so far.</summary>
    public ContentSums Live { get; private set; }

    /// <summary>Adds all versions that the state holds of one key, oldest first.</summary>
    public void Add(ReadOnlySpan<KeyVersion> versions)
    {
        for (int i = 0; i < versions.Length; i++)
        {
            sums = sums.With(versions[i].Mark);
            long main = versions[i].At.Main;
            long next = i + 1 < versions.Length ? versions[i + 1].At.Main : long.MaxValue;
            if (versions[i].IsDeleted && next == long.MaxValue)
            {
                AddLastTombstone(versions[i]);
            }
            else if (versions[i].IsDeleted)
            {
                expiring.Add((Math.Min(next, main + 1), versions[i].Mark));
            }
            else if (next != long.MaxValue)
            {
                expiring.Add((next, versions[i].Mark));
            }
            else
            {
                Live = Live.With(versions[i].Mark);
            }
        }
    }

    /// <summary>
    /// Returns the hash, count and size of all loaded versions as a <see cref="StateContent"/>, which the applier keeps
    /// up to date from here on.
    /// </summary>
    public StateContent Complete() => StateContent.Load(sums, expiring, newestTombstones);

    private void AddLastTombstone(in KeyVersion version)
    {
        long newest = newestTombstones.Count == 0 ? version.At.Main : newestTombstones[0].At.Main;
        if (version.At.Main < newest)
        {
            expiring.Add((version.At.Main + 1, version.Mark));
            return;
        }

        if (version.At.Main > newest)
        {
            expiring.AddRange(newestTombstones.Select(older => (newest + 1, older.Mark)));
            newestTombstones.Clear();
        }

        newestTombstones.Add(version);
    }
}
