using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Adapts an application's own serializer to the round-trip test that each value must pass.</summary>
internal sealed class OtherFormat<T>(ILoomSerializer<T> serializer) : ValueFormat(typeof(T))
{
    protected override byte[] Write(object value) => serializer.Serialize((T)value);

    protected override object? Read(byte[] bytes) => serializer.Deserialize(bytes);
}
