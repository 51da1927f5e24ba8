using Loom.Store.Values;

namespace Loom.Store.Records;

/// <summary>How a map reads and writes the versions of its records.</summary>
internal sealed record RecordFormat<TValue>(ILoomSerializer<TValue> Serializer)
{
    /// <summary>The version of <typeparamref name="TValue"/>, and the highest that the map reads.</summary>
    public int Version { get; init; } = 1;

    public Func<int, ReadOnlyMemory<byte>, TValue>? Upgrade { get; init; }

    /// <summary>The version that the map writes while old servers still run. Null: it writes its own.</summary>
    public OlderVersion? Older { get; init; }

    public TValue Read(KeyName key, ReadOnlyMemory<byte> stored)
    {
        (int version, ReadOnlyMemory<byte> bytes) = RecordVersion.Split(stored);
        return version == Version ? Serializer.Read(key, bytes)
            : version < Version ? Upgraded(key.ToString(), version, bytes)
            : throw TypedErrors.NewerRecord(key.ToString(), version, Version);
    }

    /// <summary>The bytes to store. Unknown members stay only within one version: in another they mean something else.</summary>
    public byte[] Write(string key, NewRecord next, KeyValue? old)
    {
        (int version, ReadOnlyMemory<byte> stored) = old is null ? default : RecordVersion.Split(old.Value);
        bool isUpdate = Updates.Continues(next.Basis, old);

        // A record never goes back, because it may hold what the older version has no place for.
        if (Older is not { } older || version > older.Version)
        {
            return RecordVersion.Add(
                Version,
                isUpdate && version == Version ? Serializer.Keep(key, stored, next.Bytes) : next.Bytes
            );
        }

        byte[] bytes = Downgraded(key, next.Bytes, older);
        return RecordVersion.Add(
            older.Version,
            isUpdate && version == older.Version ? older.Keep(key, stored, bytes) : bytes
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
            return Upgrade!(version, bytes) ?? throw new FormatException("The upgrade function returned null.");
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(key, typeof(TValue), exception);
        }
    }

    internal sealed record OlderVersion(
        int Version,
        Func<TValue, byte[]> Write,
        Func<string, ReadOnlyMemory<byte>, byte[], byte[]> Keep
    );
}
