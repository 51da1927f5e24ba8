using System.Reflection;
using System.Runtime.Serialization;
using Loom.Core.Shapes;
using Loom.Core.Values;
using MessagePack;

namespace Loom.Core.Records;

/// <summary>The serializer for MessagePack. It reads each value back, and refuses one that differs.</summary>
internal sealed class MessagePackValues<T>(
    MessagePackSerializerOptions options,
    MessagePackSerializerOptions strict,
    MessagePackSerializerOptions strictUnlessRemoved,
    Func<Type, ValueShape> describe
) : ValueFormat(typeof(T)), ILoomSerializer<T>, IKeepsUnknown, ITestsItself, IHasShape
{
    private static ValueShape? shape;

    public ValueShape Shape => shape ??= describe(typeof(T));

    public override string IgnoreAttribute => "[IgnoreDataMember]";

    public override string FixOfMember =>
        "MessagePack sets only public properties. Give it a public getter, and a public setter or a parameter in the constructor, which must not change the value. Or use the default JSON, which stores private properties too.";

    public override string FixOfDerived(string baseType, string derived) =>
        $"Make {baseType} abstract, and mark it with MessagePack's [MessagePackObject(true), UnionTag<{derived}>(0)].";

    public override bool Ignores(StateField field) =>
        base.Ignores(field)
        || field.Find<IgnoreDataMemberAttribute>() is not null
        || field.Find<IgnoreMemberAttribute>() is not null;

    public override IEnumerable<Type> DerivedTypesOf(Type type) =>
        type.GetCustomAttributes<UnionTagAttribute>().Select(tag => tag.CaseType).OfType<Type>();

    public byte[] Serialize(T value) =>
        value is null ? MessagePackSerializer.Serialize(value, options) : WriteTested(value);

    public T Deserialize(ReadOnlyMemory<byte> bytes) =>
        MessagePackSerializer.Deserialize<T>(bytes.Span, options) ?? throw new FormatException("The value is null.");

    public byte[] Keep(string key, ReadOnlyMemory<byte> stored, byte[] next, UnknownMembers unknown)
    {
        try
        {
            return !stored.IsEmpty && FirstUnknown(key, stored, strict) is { } member
                ? throw TypedErrors.CannotKeep(key, member, "MessagePack")
                : next;
        }
        catch (LoomException garbage) when (garbage.Code == LoomErrorCode.UnreadableRecord)
        {
            // The error for such a record advises a put. But it may also be a sound record of a newer class.
            return unknown.LacksMembers || unknown.HasNewerValues ? throw TypedErrors.MayBeNewer(key) : next;
        }
    }

    public string? FirstUnknown(ReadOnlyMemory<byte> stored) => FirstUnknown("", stored, strictUnlessRemoved);

    protected override byte[] Write(object value) => MessagePackSerializer.Serialize((T)value, options);

    protected override object? Read(byte[] bytes) => MessagePackSerializer.Deserialize<T>(bytes, options);

    private string? FirstUnknown(string key, ReadOnlyMemory<byte> stored, MessagePackSerializerOptions refusing)
    {
        try
        {
            _ = MessagePackSerializer.Deserialize<T>(stored.Span, refusing);
            return null;
        }
        catch (Exception refusal) when (refusal is not OutOfMemoryException)
        {
            // In rare cases MessagePack uses names of its own, as for a hidden member. If the type writes the same
            // bytes again, it lacks no member.
            return Write(Serializers.Read(this, key, stored)!).AsSpan().SequenceEqual(stored.Span)
                ? null
                : refusal.Message;
        }
    }
}
