namespace Loom.Store.Mvcc;

/// <inheritdoc cref="IVersionVisitor.Visit"/>
internal delegate bool VersionVisit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest);

/// <summary>
/// Walks the versions of a <see cref="KeyIndex"/> in pages. One long walk would do harm, because the index reuses no
/// memory while a walk lasts.
/// </summary>
/// <param name="index">The index.</param>
/// <param name="compacted">The compacted revision of the state that is walked.</param>
/// <param name="revision">The newest revision of that state.</param>
/// <param name="pageVersions">The number of versions in a page.</param>
/// <param name="visit">Receives each version with its key, and returns false to end the walk. It must not wait or read
/// from a disk.</param>
internal sealed class VersionPages(KeyIndex index, long compacted, long revision, int pageVersions, VersionVisit visit)
{
    private RecordKey after = RecordKey.BeforeAll;

    /// <summary>The key at which the walk over the index's versions continues with its next page.</summary>
    private byte[] start = [];

    /// <summary>
    /// The number of the last change that the walk includes of its newest revision. The limit is needed because an
    /// import from etcd may still add changes to that revision.
    /// </summary>
    public int LastSub { get; init; } = int.MaxValue;

    /// <summary>
    /// Passes the next page of the index's versions to the visitor. Returns true if the page was full, so that more may
    /// follow.
    /// </summary>
    public bool Next()
    {
        Page page = new(pageVersions, visit);
        index.VisitVersions(start, after, compacted, revision, ref page, LastSub);
        if (page.Last is { } last)
        {
            (start, after) = last;
        }

        return page.Last is not null;
    }

    public void WalkAll(CancellationToken cancellationToken = default)
    {
        do
        {
            cancellationToken.ThrowIfCancellationRequested();
        } while (Next());
    }

    private struct Page(int left, VersionVisit visit) : IVersionVisitor
    {
        /// <summary>
        /// The key and version at which this page of the walk became full, or null if it is not full. Only this one key
        /// is copied.
        /// </summary>
        public (byte[] Key, RecordKey At)? Last { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest)
        {
            bool goesOn = visit(key, at, isNewest);
            if (goesOn && --left == 0)
            {
                Last = (key.ToArray(), at);
            }

            return goesOn && left > 0;
        }
    }
}
