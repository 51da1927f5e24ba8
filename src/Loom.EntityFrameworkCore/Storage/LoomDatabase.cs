using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using Loom.Core.Model;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Tables;

namespace Loom.EntityFrameworkCore.Storage;

/// <summary>The tables under one name in a store. There is one such object for all contexts that use them.</summary>
internal sealed class LoomDatabase
{
    public const string DefaultName = "db";

    private static readonly ConditionalWeakTable<LoomStore, ConcurrentDictionary<string, LoomDatabase>> All = [];

    private readonly byte[] prefix;

    private LoomDatabase(LoomStore store, string name)
    {
        Store = store;
        Name = name;
        prefix = Encoding.UTF8.GetBytes(name + "/");
    }

    public LoomStore Store { get; }

    public string Name { get; }

    /// <summary>The keys of all its tables.</summary>
    public KeyRange Keys => KeyRange.Prefix(prefix);

    /// <summary>The revision that the replica in this process has reached.</summary>
    public Revision LocalRevision => TransactionReads.RangeOutside(Store, new(KeyRange.Single(prefix))).Revision;

    /// <exception cref="ArgumentException">The store has no replica in this process, or the name is not allowed.</exception>
    public static LoomDatabase Of(ILoomStore store, string name)
    {
        ArgumentNullException.ThrowIfNull(store);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (store is not LoomStore replica)
        {
            throw new ArgumentException(
                "EF Core runs its queries on a replica in this process, and a LoomClient has none. Call AddLoom instead of AddLoomClient. A server that should not vote can be an observer, which sets LoomOptions.Seeds.",
                nameof(store)
            );
        }

        if (
            name.Length > 100
            || name is "loom" or "r" or "i"
            || !name.All(one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_')
        )
        {
            throw new ArgumentException(
                "The name of a database is the prefix of its keys, and no connection string. Give up to 100 letters, digits, hyphens and underscores, other than loom, r and i.",
                nameof(name)
            );
        }

        return All.GetOrCreateValue(replica).GetOrAdd(name, static (one, owner) => new(owner, one), replica);
    }

    /// <summary>Adds a run to the slow queries of this server, which its log and its dashboard show.</summary>
    public void NoteSlow(Table table, SlowQuery run) => Store.Replica.SlowQueries.Note($"{Name}/{table.Name}", run);

    public MapKeys MapOf(Table table) => new($"{Name}/{table.Name}");

    /// <summary>Returns the key of a row's record, or the position of an entry as the store names it.</summary>
    public byte[] KeyOf(TableIndex index, ReadOnlySpan<byte> position) => [.. prefix, .. index.Prefix, .. position];

    public ReadOnlyMemory<byte> PositionOf(TableIndex index, ReadOnlyMemory<byte> key) =>
        key[(prefix.Length + index.Prefix.Length)..];

    /// <summary>Returns the read of some positions of a key or an index.</summary>
    public RangeQuery QueryOf(TableIndex index, PositionRange range) =>
        new(new KeyRange(KeyOf(index, range.Start), KeyOf(index, range.End)))
        {
            Source = index.IsKey ? RangeSource.Keys : RangeSource.Index,
        };
}
