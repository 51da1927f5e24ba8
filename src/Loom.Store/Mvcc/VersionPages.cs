namespace Loom.Store.Mvcc;

/// <inheritdoc cref="IVersionVisitor.Visit"/>
internal delegate bool VersionVisit(ReadOnlySpan<byte> key, RecordKey at, bool isNewest);

/// <summary>
/// Walks versions as <see cref="KeyIndex"/> gives them, but in pages: while one walk lasts, the index reuses no memory.
/// </summary>
/// <param name="index">Holds the versions.</param>
/// <param name="compacted">The compacted revision of the state that is walked.</param>
/// <param name="revision">Its newest revision.</param>
/// <param name="pageVersions">Versions in a page.</param>
/// <param name="visit">Gets each version with its key. False ends the walk. It must not wait or read from a disk.</param>
internal sealed class VersionPages(KeyIndex index, long compacted, long revision, int pageVersions, VersionVisit visit)
{
    private RecordKey after = RecordKey.BeforeAll;

    /// <summary>The key at which the next page begins.</summary>
    public ReadOnlyMemory<byte> Start { get; set; }

    /// <summary>Of the newest revision, the walk takes only versions up to this one: an import may go on in it.</summary>
    public int LastSub { get; init; } = int.MaxValue;

    /// <summary>Walks one page. True: it was full, so more may follow.</summary>
    public bool Next()
    {
        Page page = new(pageVersions, visit);
        index.VisitVersions(Start.Span, after, compacted, revision, ref page, LastSub);
        if (page.Last is { } last)
        {
            (Start, after) = last;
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
        /// <summary>The version that filled it. Only this key is copied.</summary>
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
