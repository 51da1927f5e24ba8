using System.Text.Json;
using Loom.Store.Records;

namespace Loom.Jobs;

/// <summary>Payloads, progress, results and signals as bytes. A worker reads each whole, or not at all (J14).</summary>
internal static class JobValues
{
    /// <summary>The exception says that a newer version of the application has written something. That one may do the job.</summary>
    public static bool IsForOtherVersion(Exception? exception) =>
        exception is UnreadableJobException or LoomException { Code: LoomErrorCode.OutdatedMap };

    /// <summary>For the exception of a write of a value: the end of a sentence. Null: another try may store it.</summary>
    public static string? WhyNotStored(Exception? refusal) =>
        refusal is NotSupportedException ? $"cannot be stored. {refusal.Message}"
        : refusal is LoomException large && SharedEntries.IsTooLarge(large)
            ? $"does not fit into a request. Keep large data elsewhere, and give its name. {large.Message}"
        : null;

    /// <summary>Null is stored as no bytes.</summary>
    /// <exception cref="NotSupportedException">The value would not be read back.</exception>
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

    /// <summary>As <see cref="Read"/>, but a value that was never given is not read as 0.</summary>
    public static T ReadRequired<T>(string subject, ReadOnlyMemory<byte> bytes, JsonSerializerOptions? options) =>
        bytes.IsEmpty && default(T) is not null && RawBytes<T>.Instance is null
            ? throw new UnreadableJobException(
                $"{subject} is missing, and {typeof(T).Name} cannot be null. Ask for a nullable type.",
                null
            )
            : Read<T>(subject, bytes, options);

    /// <param name="subject">What the bytes are, for a message.</param>
    /// <param name="bytes">None give the default of a type that holds no bytes.</param>
    /// <param name="options">The store's.</param>
    /// <exception cref="LoomException">UnreadableRecord.</exception>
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
                ? throw new JsonException($"The type lacks the member '{member}'.")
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

// Loom alone throws it, and callers catch its base.
internal sealed class UnreadableJobException(string what, Exception? inner)
    : LoomException(
        LoomErrorCode.UnreadableRecord,
        $"{what} Nothing was applied. Run a version of the application that can read it.",
        inner: inner
    );
