using System.Text.Json;
using Loom.Core.Records;

namespace Loom.Jobs;

/// <summary>Converts payloads, progress, results and signals to bytes and back.</summary>
/// <remarks>
/// Reading is strict: a value with a member that the type lacks is unreadable. Otherwise an old worker would run a job
/// and ignore a part of what was ordered (rule J14).
/// </remarks>
internal static class JobValues
{
    /// <summary>
    /// Returns whether the exception means that a newer version of the application has written something that this
    /// version cannot use. The worker then leaves the job to that version.
    /// </summary>
    public static bool IsForOtherVersion(Exception? exception) =>
        exception is UnreadableJobException or LoomException { Code: LoomErrorCode.OutdatedMap };

    /// <summary>
    /// Explains why a value can never be stored, as the rest of a sentence that starts with the value's name.
    /// </summary>
    /// <returns>The explanation, or null if the exception does not rule out that another try succeeds.</returns>
    public static string? WhyNotStored(Exception? refusal) =>
        refusal switch
        {
            NotSupportedException => $"cannot be stored. {refusal.Message}",
            LoomException large when SharedEntries.IsTooLarge(large) =>
                $"does not fit into a request. Keep large data elsewhere, and give its name. {large.Message}",
            _ => null,
        };

    /// <summary>Serializes a value. A null value becomes an empty array.</summary>
    /// <exception cref="NotSupportedException">The value is a task, or could not be read back.</exception>
    public static byte[] Write<T>(T value, JsonSerializerOptions? options)
    {
        if (
            value is Task or ValueTask
            || (
                value?.GetType() is { IsGenericType: true } type
                && type.GetGenericTypeDefinition() == typeof(ValueTask<>)
            )
        )
        {
            throw new NotSupportedException("The value is a task. Await it, and give its result.");
        }

        try
        {
            return value is null ? [] : StoreJson.Of<T>(options).Write(value);
        }
        catch (Exception exception) when (exception is not (NotSupportedException or OutOfMemoryException))
        {
            throw new NotSupportedException(
                $"A value of the type {typeof(T).Name} would not be read back: {exception.GetBaseException().Message} Use a record with public properties.",
                exception
            );
        }
    }

    /// <summary>
    /// Deserializes a value as <see cref="Read"/> does, but throws if the value is missing and the type cannot be null.
    /// So a result that was never set is not mistaken for 0.
    /// </summary>
    public static T ReadRequired<T>(string subject, ReadOnlyMemory<byte> bytes, JsonSerializerOptions? options) =>
        bytes.IsEmpty && default(T) is not null && RawBytes<T>.Instance is null
            ? throw new UnreadableJobException(
                $"{subject} is missing, and {typeof(T).Name} cannot be null. Ask for a nullable type.",
                null
            )
            : Read<T>(subject, bytes, options);

    /// <summary>Returns whether a type can hold a stored value whole.</summary>
    public static bool CanRead<T>(ReadOnlyMemory<byte> bytes, JsonSerializerOptions? options)
    {
        try
        {
            Read<T>("The value", bytes, options);
            return true;
        }
        catch (UnreadableJobException)
        {
            return false;
        }
    }

    /// <summary>Deserializes a value, and requires that the type has every member that is stored.</summary>
    /// <param name="subject">What the bytes are, such as "The payload", for the error message.</param>
    /// <param name="bytes">
    /// The stored value. If it is empty, the result is the default of the type, unless that type is itself bytes.
    /// </param>
    /// <param name="options">The JSON options of the store.</param>
    /// <exception cref="LoomException">UnreadableRecord: the type cannot hold the whole value.</exception>
    public static T Read<T>(string subject, ReadOnlyMemory<byte> bytes, JsonSerializerOptions? options)
    {
        if (bytes.IsEmpty && RawBytes<T>.Instance is null)
        {
            return default!;
        }

        ILoomSerializer<T> serializer = StoreJson.Of<T>(options);
        try
        {
            T value = serializer.Deserialize(bytes);
            return (serializer as JsonValues<T>)?.FirstUnknown(bytes) is { } member
                ? throw new JsonException($"The type lacks the property '{member}'.")
                : value;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw new UnreadableJobException(
                $"{subject} cannot be read whole as {typeof(T).Name}: {exception.Message}",
                exception
            );
        }
    }
}

// This version of the application cannot read a job's data. The type is internal, so applications catch LoomException.
internal sealed class UnreadableJobException(string what, Exception? inner)
    : LoomException(
        LoomErrorCode.UnreadableRecord,
        $"{what} Nothing was applied. Run a version of the application that can read it.",
        inner: inner
    );
