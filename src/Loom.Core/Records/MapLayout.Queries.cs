using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;

namespace Loom.Core.Records;

// What a query needs of its map.
internal sealed partial class MapLayout<TKey, TValue>
{
    public RecordParameters Parameters { get; }

    public Term[] KeyParts => Parameters.KeyParts;

    object ITypedMap.KeyOf(ReadOnlyMemory<byte> id) => ReadKey(KeyText.Of(id))!;

    object ITypedMap.ValueOf(KeyValue record, Reader reader) => reader.ValueOf(this, IdOf(record), record)!;

    public ReadOnlyMemory<byte>? AsRead(KeyValue record)
    {
        string id = IdOf(record);
        _ = ReadKey(id);
        TValue value = ReadValue(id, record);
        try
        {
            return Parameters.Contract is { } contract
                ? JsonSerializer.SerializeToUtf8Bytes(value, contract)
                : ReadOnlyMemory<byte>.Empty;
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            throw TypedErrors.Unreadable(RecordPrefix + id, typeof(TValue), exception);
        }
    }

    /// <summary>Returns how a serializer writes JSON whose members terms can read, or null if it writes anything else.</summary>
    private static JsonTypeInfo? PlainContractOf(ILoomSerializer<TValue> serializer) =>
        serializer is JsonValues<TValue> { Contract: var contract }
        && (contract.Options.ReferenceHandler ?? ReferenceHandler.IgnoreCycles) == ReferenceHandler.IgnoreCycles
            ? contract
            : null;
}
