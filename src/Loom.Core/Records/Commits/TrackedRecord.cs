using System.Text.Json;
using Loom.Core.Transactions;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>A value that a transaction's function has read or put, with the serializer that can show its changes.</summary>
internal sealed class TrackedRecord<T>(T value, ILoomSerializer<T> serializer) : TrackedValue
{
    private static readonly bool IsImmutableType = ObjectChanges.IsImmutable(typeof(T));

    /// <summary>False for bytes and JSON, whose memory a caller may reuse, and for an object, which comes back as another type.</summary>
    public static bool IsShareableType { get; } =
        RawBytes<T>.Instance is null
        && typeof(T) != typeof(object)
        && typeof(T) != typeof(JsonElement)
        && typeof(T) != typeof(JsonDocument);

    public T Value => value;

    /// <summary>Reads the value again from what is stored. If it is null, the serializer alone does that.</summary>
    public Func<T>? Restore { get; init; }

    public override object? MutableObject { get; } = !typeof(T).IsValueType && CanChange(value) ? value : null;

    public override object? Identity => typeof(T).IsValueType || value is string or ValueType ? null : value;

    public override bool IsShareable => IsShareableType;

    private ILoomSerializer<T> Serializer => serializer;

    /// <summary>Returns whether the commit must look for changes of this value.</summary>
    public static bool CanChange(T value) =>
        IsShareableType
        && value is not null
        && !(IsImmutableType && (typeof(T).IsValueType || value.GetType() == typeof(T)));

    public static ValueFormat FormatOf(ILoomSerializer<T> serializer) =>
        (serializer as JsonValues<T>)?.Format ?? serializer as ValueFormat ?? new OtherFormat<T>(serializer);

    public override bool HasTypeOf(TrackedValue other) =>
        other is TrackedRecord<T> typed && typed.Serializer.GetType() == serializer.GetType();

    public override void NoteOrigin(ILoomStore store, ReadOnlySpan<byte> key, Revision revision) =>
        RecordOrigins.Note(store, key, value, Bytes.Span, revision);

    public override string? FindChange() =>
        CanChange(value) && ObjectChanges.Find(FormatOf(serializer), value!, Bytes, CreateCopy) is { } path
            ? TypeFacts.NameOf(typeof(T)) + path
            : null;

    public override TrackedValue? Snapshot() =>
        FormatOf(serializer).TryWrite(value!) is { } now
            ? new TrackedRecord<T>(value, serializer) { Bytes = now }
            : null;

    private object CreateCopy() => (Restore is null ? serializer.Deserialize(Bytes) : Restore())!;
}
