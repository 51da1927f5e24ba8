using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>
/// Reads and writes the values of a map's records across versions. It upgrades an older record when it is read, and can
/// write an older version while old servers still run.
/// </summary>
internal sealed record RecordFormat<TValue>(ILoomSerializer<TValue> Serializer)
{
    /// <summary>The version of <typeparamref name="TValue"/>, and the highest that the map reads.</summary>
    public int Version { get; init; } = 1;

    /// <summary>How the map reads each older version.</summary>
    public Upgrade[] Upgrades { get; init; } = [];

    /// <summary>The version that the map writes while old servers still run, or null if it writes its own.</summary>
    public OlderVersion? Older { get; init; }

    public Upgrade? UpgradeOf(int version) => Array.Find(Upgrades, one => one.Version == version);

    public TValue Read(KeyName key, ReadOnlyMemory<byte> stored, KeptDefaults defaults)
    {
        (int version, ReadOnlyMemory<byte> bytes) = RecordVersion.Split(stored);
        if (version > Version)
        {
            throw TypedErrors.NewerRecord(key.ToString(), version, Version);
        }

        if (!defaults.IsEmpty)
        {
            IHasShape? reader = version == Version ? Serializer as IHasShape : UpgradeOf(version)?.Class;
            bytes = defaults.Fill(version, reader?.Names, bytes);
        }

        return version == Version ? Serializer.Read(key, bytes) : Upgraded(key.ToString(), version, bytes);
    }

    /// <summary>
    /// Returns the bytes to store for a record. A write keeps unknown members only if the version stays the same,
    /// because in another version they mean something else.
    /// </summary>
    public byte[] Write(string key, NewRecord next, KeyValue? old, UnknownMembers unknown)
    {
        (int version, ReadOnlyMemory<byte> stored) = old is null ? default : RecordVersion.Split(old.Value);

        // A record never goes back to an older version, because it may hold data for which that version has no place.
        if (Older is not { } older || version > older.Version)
        {
            return RecordVersion.Add(
                Version,
                Serializer.Keep(key, version == Version ? stored : default, next.Bytes, unknown)
            );
        }

        byte[] bytes = Downgraded(key, next.Bytes, older);
        return RecordVersion.Add(
            older.Version,
            older.Keep(key, version == older.Version ? stored : default, bytes, unknown)
        );
    }

    private byte[] Downgraded(string key, byte[] value, OlderVersion older)
    {
        byte[] bytes = older.Write(Serializer.Read(key, value));
        return Serializer.Write(Upgraded(key, older.Version, bytes)).AsSpan().SequenceEqual(value)
            ? bytes
            : throw ValueErrors.Refuse(
                $"The record {KeyText.Show(key)} would be written as version {older.Version}, and read back as another value",
                $"Store such values only after you have removed KeepWritingVersion. If version {older.Version} can hold this value, correct the functions that convert it."
            );
    }

    private TValue Upgraded(string key, int version, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            Upgrade upgrade = UpgradeOf(version)
                ?? throw new FormatException(
                    $"It has version {version}, for which the map has not called ReadVersion."
                );
            return upgrade.Read(bytes) ?? throw new FormatException("The upgrade function returned null.");
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(key, typeof(TValue), exception);
        }
    }

    internal sealed record Upgrade(int Version, Func<ReadOnlyMemory<byte>, TValue> Read, IHasShape? Class);

    internal sealed record OlderVersion(
        int Version,
        Func<TValue, byte[]> Write,
        Func<string, ReadOnlyMemory<byte>, byte[], UnknownMembers, byte[]> Keep,
        IHasShape? Class
    );
}
