using System.Text;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// One secondary index of a map, as apply sees it. <see cref="MapKeys"/> explains its keys.
/// </summary>
internal sealed class IndexState(MapKeys keys, string id, bool isBuilt, IEnumerable<string> states)
{
    public string Id => id;

    public bool IsBuilt => isBuilt;

    /// <summary>The selector, or null if the keys only look like those of an index. Only a put needs it.</summary>
    public IndexSelector? Selector => field ??= ParseCopy();

    public bool IsUnique { get; } = IndexDefinition.IsUniqueId(id);

    /// <summary>The id in UTF-8, as an <see cref="IndexList"/> has it.</summary>
    public byte[] IdBytes { get; } = Encoding.UTF8.GetBytes(id);

    public byte[] EntryPrefix { get; } = keys.EntryPrefix(id);

    /// <summary>Returns the indexes of a map, in the order of the keys of their definitions.</summary>
    /// <param name="keys">The key layout of the map.</param>
    /// <param name="found">The map's keys in the range <see cref="MapKeys.IndexStates"/>.</param>
    /// <param name="meter">Is charged for the objects, which hold each key several times.</param>
    public static IndexState[] ReadAll(MapKeys keys, List<ReadOnlyMemory<byte>> found, WorkMeter? meter = null)
    {
        meter?.Charge(found.Sum(static key => WorkMeter.RecordBytes + (5L * key.Length)));
        List<(string Index, string State)> states = found.ConvertAll(key => keys.ReadState(key.Span));
        ILookup<string, string> ofIndex = states.ToLookup(one => one.Index, one => one.State);
        return
        [
            .. from one in states.Distinct()
            where one.State == "" && IndexDefinition.IsId(one.Index)
            select new IndexState(keys, one.Index, ofIndex[one.Index].Contains(MapKeys.Built), ofIndex[one.Index]),
        ];
    }

    private IndexSelector? ParseCopy()
    {
        byte[]? copy = states
            .Where(state => state.StartsWith(MapKeys.Copy, StringComparison.Ordinal))
            .Select(state => Encoding.UTF8.GetBytes(state[MapKeys.Copy.Length..]))
            .FirstOrDefault(json => IndexDefinition.Matches(id, json));
        return copy is null ? null : IndexDefinition.Read(copy)?.Selector;
    }
}
