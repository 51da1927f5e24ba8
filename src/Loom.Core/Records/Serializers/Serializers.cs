using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Wraps the calls of a serializer with the checks and error messages that all typed calls need.</summary>
internal static class Serializers
{
    /// <summary>
    /// Serializes a value. It refuses values that a caller passes only by mistake: null, a cancellation token or a
    /// task.
    /// </summary>
    /// <exception cref="NotSupportedException">The value would not come back as it is. The message names the
    /// member.</exception>
    public static byte[] Write<T>(this ILoomSerializer<T> serializer, T value)
    {
        if (value is null)
        {
            throw new ArgumentNullException(nameof(value), "A record cannot be null. Delete its key instead.");
        }

        if (value is CancellationToken)
        {
            throw new ArgumentException(
                "A cancellation token is no value. Pass the value before the token.",
                nameof(value)
            );
        }

        if (Unawaited.IsTask(value))
        {
            throw TypedErrors.NotAwaited();
        }

        byte[] bytes = serializer.Serialize(value);
        if (serializer is not ITestsItself)
        {
            new OtherFormat<T>(serializer).Test(value, bytes);
        }

        return bytes;
    }

    /// <summary>
    /// Serializes the value of a key or a map. It also refuses Loom's own results, which are fine elsewhere: the step
    /// of a job may return one.
    /// </summary>
    public static byte[] WriteRecord<T>(this ILoomSerializer<T> serializer, T value)
    {
        if (!typeof(T).IsValueType && value is ILoomResult or IEnumerable<KeyValue>)
        {
            throw TypedErrors.NoValue(value is ILoomResult ? value.GetType() : typeof(KeyValue));
        }

        ValueErrors.ThrowIfAny("Loom", typeof(T), (serializer as JsonValues<T>)?.ObjectionsToRecord ?? []);
        return serializer.Write(value);
    }

    public static T Read<T>(this ILoomSerializer<T> serializer, KeyName key, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            return serializer.Deserialize(bytes);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(key.ToString(), typeof(T), exception);
        }
    }

    /// <inheritdoc cref="IKeepsUnknown.Keep"/>
    public static byte[] Keep<T>(
        this ILoomSerializer<T> serializer,
        string key,
        ReadOnlyMemory<byte> stored,
        byte[] next,
        UnknownMembers? unknown = null
    ) => serializer is IKeepsUnknown own ? own.Keep(key, stored, next, unknown ?? UnknownMembers.NotListed) : next;
}

/// <summary>A serializer that can tell which members of a stored value its type does not know.</summary>
internal interface IKeepsUnknown
{
    /// <summary>
    /// Returns the bytes that a write stores: those of the new value, with the unknown members of the stored one.
    /// </summary>
    /// <param name="key">The key, for an error.</param>
    /// <param name="stored">The stored value, or no bytes if there is none.</param>
    /// <param name="next">The new value.</param>
    /// <param name="unknown">What the map's shape says about the unknown members.</param>
    /// <exception cref="LoomException">OutdatedMap: a member cannot be kept.</exception>
    byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next, UnknownMembers unknown);

    /// <summary>Returns a member of a readable value that the type neither has nor declares as removed, or else null.</summary>
    string? FirstUnknown(ReadOnlyMemory<byte> stored);
}

/// <summary>
/// Marks Loom's own serializers, which check by themselves that their bytes come back as the value.
/// <see cref="Serializers"/> does that test for all others.
/// </summary>
internal interface ITestsItself;
