using Loom.Store.Values;

namespace Loom.Store.Records;

/// <summary>A serializer of the application, for the test of a value.</summary>
internal sealed class OtherFormat<T>(ILoomSerializer<T> serializer) : ValueFormat(typeof(T))
{
    protected override byte[] Write(object value) => serializer.Serialize((T)value);

    protected override object? Read(byte[] bytes) => serializer.Deserialize(bytes);
}
