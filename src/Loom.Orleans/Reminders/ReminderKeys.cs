using System.Text;

namespace Loom.Orleans.Reminders;

/// <summary>
/// Builds and parses the keys of reminders, which have the form TABLE/HASH/TYPE/KEY/NAME. The grain's hash has eight
/// hexadecimal digits, so the keys sort in the order of Orleans' ring. The key has no cluster id, because reminders
/// outlive a cluster, as the state of grains does.
/// </summary>
internal sealed class ReminderKeys(string prefix, string serviceId)
{
    private readonly string table = $"{prefix}{OrleansKeys.Escape(serviceId)}/reminders/";

    public KeyRange All => KeyRange.Prefix(table);

    public byte[] Row(GrainId grain, string name) => Encoding.UTF8.GetBytes(PrefixOf(grain) + OrleansKeys.Escape(name));

    public KeyRange Rows(GrainId grain) => KeyRange.Prefix(PrefixOf(grain));

    /// <summary>
    /// Returns the key ranges of the reminders whose grain hashes are in (begin, end]. Unless begin is less than end,
    /// the interval wraps around, so (x, x] is the whole ring.
    /// </summary>
    public KeyRange[] Rows(uint begin, uint end) =>
        begin < end ? [new(After(begin), After(end))] : [new(All.Start, After(end)), new(After(begin), All.End)];

    /// <summary>Returns the grain and the reminder's name from a key that <see cref="Row"/> has built.</summary>
    public static (GrainId Grain, string Name) Parse(ReadOnlySpan<byte> key)
    {
        string[] parts = Encoding.UTF8.GetString(key).Split('/');
        return (
            GrainId.Create(new GrainType(OrleansKeys.Unescape(parts[^3])), new IdSpan(OrleansKeys.Unescape(parts[^2]))),
            Encoding.UTF8.GetString(OrleansKeys.Unescape(parts[^1]))
        );
    }

    private ReadOnlyMemory<byte> After(uint hash) => KeyRange.Prefix(PrefixOf(hash)).End;

    private string PrefixOf(uint hash) => $"{table}{hash:X8}/";

    private string PrefixOf(GrainId grain) =>
        $"{PrefixOf(grain.GetUniformHashCode())}{OrleansKeys.Escape(grain.Type.AsSpan())}/{OrleansKeys.Escape(grain.Key.AsSpan())}/";
}
