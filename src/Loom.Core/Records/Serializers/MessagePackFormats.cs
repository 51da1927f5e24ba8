using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using MessagePack;
using MessagePack.Formatters;
using MessagePack.Resolvers;

namespace Loom.Core.Records;

/// <summary>
/// Resolves MessagePack's formatters for types that need no attributes, and wraps those that would lose data silently.
/// </summary>
[RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
internal sealed class MessagePackFormats : IFormatterResolver
{
    public static MessagePackSerializerOptions Options { get; } = NewOptions();

    /// <summary>
    /// Options with which a read throws at a member that its type does not know. The exception's message is the
    /// member's key.
    /// </summary>
    public static MessagePackSerializerOptions Strict { get; } = NewOptions();

    /// <summary>Options like <see cref="Strict"/> that let a member pass which its type declares as removed.</summary>
    public static MessagePackSerializerOptions StrictUnlessRemoved { get; } = NewOptions();

    public IMessagePackFormatter<T>? GetFormatter<T>() => Known<T>.Formatter ??= Make<T>();

    /// <summary>Returns the public properties and fields of a type, which MessagePack writes unless they are ignored.</summary>
    public static MemberInfo[] MembersOf(Type type) =>
        [.. type.GetProperties().Where(IsGetter), .. type.GetFields().Where(one => !one.IsStatic)];

    private static bool IsGetter(PropertyInfo property) =>
        property.GetMethod is { IsPublic: true, IsStatic: false } && property.GetIndexParameters().Length == 0;

    public static bool IsIgnored(MemberInfo member) =>
        member.IsDefined(typeof(IgnoreMemberAttribute)) || member.IsDefined(typeof(IgnoreDataMemberAttribute));

    /// <summary>Returns the name or the number under which a member is stored.</summary>
    public static object KeyOf(MemberInfo member)
    {
        if (member.GetCustomAttribute<KeyAttribute>() is { } key)
        {
            return key.StringKey ?? (object)key.IntKey!;
        }

        if (member.GetCustomAttribute<DataMemberAttribute>() is not { } data)
        {
            return member.Name;
        }

        return data.Order >= 0 ? (object)data.Order : data.Name ?? member.Name;
    }

    // Any client of the cluster may have written the bytes.
    private static MessagePackSerializerOptions NewOptions() =>
        MessagePackSerializerOptions
            .Standard.WithResolver(new MessagePackFormats())
            .WithSecurity(MessagePackSecurity.UntrustedData);

    private static IMessagePackFormatter<T>? Make<T>()
    {
        // The standard format turns each DateTime into UTC, and the native one keeps its kind.
        IMessagePackFormatter<T>? standard = NativeDateTimeResolver.Instance.GetFormatter<T>()
            ?? ContractlessStandardResolver.Instance.GetFormatter<T>();

        if (standard is null)
        {
            return null;
        }

        if (typeof(T).IsEnum && !typeof(T).IsDefined(typeof(MessagePackFormatterAttribute), inherit: false))
        {
            return new EnumNames<T>(standard);
        }

        // MessagePack emits the formatters of objects and unions at run time. The others are written by hand.
        if (!standard.GetType().Assembly.IsDynamic)
        {
            return standard;
        }

        return typeof(T).IsAbstract ? new Union<T>(standard) : new Members<T>(standard);
    }

    private static class Known<T>
    {
        public static IMessagePackFormatter<T>? Formatter { get; set; }
    }

    private sealed class EnumNames<T>(IMessagePackFormatter<T> numbers) : IMessagePackFormatter<T>
    {
        public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
            writer.Write(value!.ToString());

        public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
            reader.NextMessagePackType == MessagePackType.String
                ? (T)Enum.Parse(typeof(T), reader.ReadString()!)
                : numbers.Deserialize(ref reader, options);
    }

    /// <summary>
    /// Refuses to read a union case that this type does not know. MessagePack would read a case that a later version
    /// has added as null, and an update would store that.
    /// </summary>
    private sealed class Union<T>(IMessagePackFormatter<T> standard) : IMessagePackFormatter<T>
    {
        public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
            standard.Serialize(ref writer, value, options);

        public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
            reader.TryReadNil()
                ? default!
                : standard.Deserialize(ref reader, options)
                    ?? throw new FormatException($"The union {typeof(T).Name} lacks the stored type.");
    }

    /// <summary>
    /// Wraps MessagePack's formatter for the objects of one type. It finds stored members that the type does not know
    /// if the options ask for that, and supplies the default values of constructor parameters that a stored object
    /// lacks.
    /// </summary>
    [RequiresUnreferencedCode(LoomSerializer.Reflects), RequiresDynamicCode(LoomSerializer.Reflects)]
    private sealed class Members<T> : IMessagePackFormatter<T>
    {
        private readonly IMessagePackFormatter<T> standard;
        private readonly MemberInfo[] members;
        private readonly HashSet<object> keys;
        private readonly string[] removed = LoomRemovedAttribute.NamesOf(typeof(T));
        private readonly string[] erased = LoomRemovedAttribute.ErasedBy(typeof(T));

        /// <summary>
        /// The constructor parameters that have a default value, each with its key, which is a name or a number.
        /// MessagePack would give a missing parameter the default of its type, and not the parameter's own.
        /// </summary>
        private readonly (object Key, ParameterInfo Parameter)[] defaults;

        public Members(IMessagePackFormatter<T> standard)
        {
            this.standard = standard;
            members = MembersOf(typeof(T));
            keys = [.. members.Where(member => !IsIgnored(member)).Select(KeyOf)];
            ParameterInfo[] parameters = ChooseConstructor()?.GetParameters() ?? [];
            defaults =
            [
                .. parameters
                    .Where(parameter => parameter is { HasDefaultValue: true, DefaultValue: not null })
                    .Select(parameter => (KeyOf(MemberOf(parameter)!), parameter)),
            ];
        }

        public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options)
        {
            // MessagePack would follow a cycle until the process ends.
            RuntimeHelpers.EnsureSufficientExecutionStack();
            standard.Serialize(ref writer, value, options);
        }

        public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options)
        {
            if ((options == Strict || options == StrictUnlessRemoved) && !reader.IsNil)
            {
                RequireKnown(reader.CreatePeekReader(), options == Strict ? erased : removed);
            }

            if (defaults.Length == 0 || reader.IsNil || Complete(reader.CreatePeekReader(), options) is not { } whole)
            {
                return standard.Deserialize(ref reader, options);
            }

            reader.Skip();
            MessagePackReader completed = new(whole.WrittenMemory) { Depth = reader.Depth };
            return standard.Deserialize(ref completed, options);
        }

        private MemberInfo? MemberOf(ParameterInfo parameter) =>
            Array.Find(members, member => member.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase))
            ?? Array.Find(members, member => KeyOf(member).Equals(parameter.Position));

        /// <summary>
        /// Chooses the constructor as MessagePack does: the marked one, or else the longest whose parameters are all
        /// members.
        /// </summary>
        private ConstructorInfo? ChooseConstructor() =>
            typeof(T)
                .GetConstructors()
                .Where(one => one.GetParameters().All(parameter => MemberOf(parameter) is not null))
                .MaxBy(one => (one.IsDefined(typeof(SerializationConstructorAttribute)), one.GetParameters().Length));

        private void RequireKnown(MessagePackReader stored, string[] allowed)
        {
            bool isMap = stored.NextMessagePackType == MessagePackType.Map;
            int count = isMap ? stored.ReadMapHeader() : stored.ReadArrayHeader();
            for (int i = 0; i < count; i++, stored.Skip())
            {
                // The type itself writes nil for a number that it leaves out.
                object key = isMap ? stored.ReadString()! : i;
                if (
                    !keys.Contains(key)
                    && (isMap || !stored.IsNil || i == count - 1)
                    && !allowed.Contains(key.ToString())
                )
                {
                    throw new FormatException(key.ToString());
                }
            }
        }

        /// <summary>
        /// Returns the stored object with the defaults of the parameters that it lacks, or null if it lacks none.
        /// </summary>
        private ArrayBufferWriter<byte>? Complete(MessagePackReader stored, MessagePackSerializerOptions options)
        {
            bool isMap = stored.NextMessagePackType == MessagePackType.Map;
            int count = isMap ? stored.ReadMapHeader() : stored.ReadArrayHeader();
            SequencePosition start = stored.Position;
            List<(object Key, ParameterInfo Parameter)> missing =
            [
                .. defaults.Where(one => isMap ? one.Key is string : one.Key is int number && number >= count),
            ];
            for (int i = 0; i < count; i++)
            {
                if (isMap && stored.ReadString() is { } name)
                {
                    missing.RemoveAll(one => name.Equals(one.Key));
                }

                stored.Skip();
            }

            return missing.Count == 0
                ? null
                : Append(stored.Sequence.Slice(start, stored.Position), count, missing, options);
        }

        private static ArrayBufferWriter<byte> Append(
            ReadOnlySequence<byte> stored,
            int count,
            List<(object Key, ParameterInfo Parameter)> missing,
            MessagePackSerializerOptions options
        )
        {
            ArrayBufferWriter<byte> whole = new();
            MessagePackWriter writer = new(whole);
            if (missing[0].Key is string)
            {
                writer.WriteMapHeader(count + missing.Count);
            }
            else
            {
                missing.Sort((x, y) => ((int)x.Key).CompareTo((int)y.Key));
                writer.WriteArrayHeader((int)missing[^1].Key + 1);
            }

            writer.WriteRaw(stored);
            foreach ((object key, ParameterInfo parameter) in missing)
            {
                if (key is string name)
                {
                    writer.Write(name);
                }

                // A number that no parameter has was left out of the type.
                while (key is int number && count++ < number)
                {
                    writer.WriteNil();
                }

                Type type = Nullable.GetUnderlyingType(parameter.ParameterType) ?? parameter.ParameterType;
                object value = type.IsEnum ? Enum.ToObject(type, parameter.DefaultValue!) : parameter.DefaultValue!;
                MessagePackSerializer.Serialize(type, ref writer, value, options);
            }

            writer.Flush();
            return whole;
        }
    }
}
