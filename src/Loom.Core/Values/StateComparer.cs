using System.Collections;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Loom.Core.Values;

/// <summary>
/// Compares a value with the copy that was read back, field by field. It does not ask an application's <c>Equals</c>:
/// that of an entity compares only ids, and that of a record compares lists by reference.
/// </summary>
/// <param name="format">The format in which the value is stored.</param>
/// <param name="judgesWrite">Whether the value is about to be stored, so that a local time or a hidden value is a loss too.</param>
internal sealed class StateComparer(ValueFormat format, bool judgesWrite)
{
    /// <summary>
    /// The pairs of objects whose comparison has started. A pair that is met again is not compared again, which ends a
    /// cycle.
    /// </summary>
    private HashSet<Pair>? begun;

    /// <summary>
    /// Compares a value with its deserialized copy <paramref name="read"/>, and returns the first difference, or null
    /// if both have the same state.
    /// </summary>
    public static Loss? CompareCopy(ValueFormat format, object put, object? read) =>
        new StateComparer(format, judgesWrite: true).Compare(format.Declared, put, read);

    /// <summary>Returns the first difference in what a format stores of two objects, or null if there is none.</summary>
    public static Loss? CompareStored(ValueFormat format, object one, object other) =>
        new StateComparer(format, judgesWrite: false).Compare(format.Declared, one, other);

    private static Loss? Unless(bool isSame, LossKind kind, Type declared, object put) =>
        isSame ? null : new(kind, declared, put.GetType());

    private static Loss? CompareScalars(Type declared, object put, object read)
    {
        bool isSame = put switch
        {
            DateTime time => time.Equals(read) && time.Kind == ((DateTime)read).Kind,
            DateTimeOffset time => time.EqualsExact((DateTimeOffset)read),
            _ => put.Equals(read),
        };
        if (isSame)
        {
            return null;
        }

        bool isBroken = put is string or char && put.ToString()!.EnumerateRunes().Contains(Rune.ReplacementChar);
        return new(isBroken ? LossKind.BrokenText : LossKind.Member, declared, put.GetType());
    }

    /// <summary>
    /// Returns the content of a <c>Lazy</c> or a <c>Memory</c> by calling one of its methods. These types hide their
    /// content in the fields of a generic class, where only a member reaches it.
    /// </summary>
    [DynamicDependency("get_Value", typeof(Lazy<>))]
    [DynamicDependency("ToArray", typeof(Memory<>))]
    [DynamicDependency("ToArray", typeof(ReadOnlyMemory<>))]
    [UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "The attributes above keep these methods.")]
    private static object? ContentOf(object holder, string method) =>
        holder.GetType().GetMethod(method)!.Invoke(holder, null);

    /// <summary>C# compiles the lambda of an initializer once for each constructor, and a read runs another one than the caller.</summary>
    private static bool AreOneInitializer(MethodInfo put, MethodInfo read) =>
        put.DeclaringType == read.DeclaringType
        && put.Name.StartsWith("<.ctor>", StringComparison.Ordinal)
        && read.Name.StartsWith("<.ctor>", StringComparison.Ordinal)
        && put.Name.Split('_')[^1] == read.Name.Split('_')[^1];

    private Loss? Compare(Type declared, object? put, object? read)
    {
        if (ReferenceEquals(put, read))
        {
            return null;
        }

        if (put is null || read is null)
        {
            return new(LossKind.Member, declared, put?.GetType() ?? declared);
        }

        if (put is JsonNode node && read is JsonNode other)
        {
            return Unless(JsonNode.DeepEquals(node, other), LossKind.Member, declared, put);
        }

        Type type = put.GetType();
        if (type != read.GetType() && !Collections.AreInterchangeable(declared, put, read))
        {
            return new(LossKind.OtherType, declared, type);
        }

        if (judgesWrite && put is DateTime { Kind: DateTimeKind.Local })
        {
            return new(LossKind.LocalTime, declared, type);
        }

        if (TypeFacts.IsScalar(type))
        {
            return CompareScalars(declared, put, read);
        }

        if (!type.IsValueType && !(begun ??= []).Add(new Pair(put, read)))
        {
            return null;
        }

        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (TypeFacts.IsOfRuntime(type))
        {
            return CompareRuntimeValues(declared, put, read);
        }

        if (Array.Exists(TypeFacts.InstancesOf(type), instance => ReferenceEquals(instance.GetValue(null), put)))
        {
            return new(LossKind.StaticInstance, declared, type);
        }

        Loss? loss = put is IEnumerable ? CompareCollections(declared, put, read) : CompareFields(put, read);
        return loss is not null && format.HasConverter(type) && put.Equals(read) ? null : loss;
    }

    private Loss? CompareRuntimeValues(Type declared, object put, object read)
    {
        Type type = put.GetType();
        return put switch
        {
            byte[] bytes when read is byte[] copy => Unless(bytes.SequenceEqual(copy), LossKind.Member, declared, put),
            JsonElement json => Unless(JsonElement.DeepEquals(json, (JsonElement)read), LossKind.Member, declared, put),
            JsonDocument json => Compare(typeof(JsonElement), json.RootElement, ((JsonDocument)read).RootElement),
            Uri uri => Unless(uri.ToString() == read.ToString(), LossKind.Member, declared, put),
            Delegate function => CompareDelegates(declared, function, (Delegate)read),
            IEnumerable => CompareCollections(declared, put, read),
            _ when type == typeof(object) || TypeFacts.IsLock(type) => null,
            _ when TypeFacts.Is(type, typeof(Lazy<>)) => Compare(
                type.GenericTypeArguments[0],
                ContentOf(put, "get_Value"),
                ContentOf(read, "get_Value")
            ),
            _ when TypeFacts.Is(type, typeof(Memory<>)) || TypeFacts.Is(type, typeof(ReadOnlyMemory<>)) => Compare(
                declared,
                ContentOf(put, "ToArray"),
                ContentOf(read, "ToArray")
            ),

            // Tuples and options. Their Equals would ask that of the application's types in them.
            _ when type.IsGenericType && !TypeFacts.Is(type, typeof(Complex<>)) => CompareFields(put, read),
            _ when put.Equals(read) => null,
            _ => CompareFields(put, read) switch
            {
                null => null,
                { Kind: LossKind.NoMetadata } unknown => unknown,
                _ => new(LossKind.NoFormat, declared, type),
            },
        };
    }

    /// <summary>
    /// Compares two delegates. No serializer stores a delegate, but an initializer may give the copy the same one.
    /// </summary>
    private Loss? CompareDelegates(Type declared, Delegate put, Delegate read) =>
        Unless(
            put.Equals(read)
                || (
                    put.HasSingleTarget
                    && (put.Method == read.Method || AreOneInitializer(put.Method, read.Method))
                    && Compare(typeof(object), put.Target, read.Target) is null
                ),
            LossKind.NoFormat,
            declared,
            put
        );

    private Loss? CompareFields(object put, object read)
    {
        Type type = put.GetType();
        if (!StateField.AreVisible)
        {
            // Loom's own stored types have their tests, so that the node needs no such metadata.
            return type.Assembly == typeof(StateComparer).Assembly ? null : new(LossKind.NoMetadata, type, type);
        }

        // An inline array declares one field for all its elements, so reflection would see only the first.
        if (
            type.IsValueType
            && (
                type.IsDefined(typeof(InlineArrayAttribute), false)
                || type.IsDefined(typeof(UnsafeValueTypeAttribute), false)
            )
        )
        {
            return new(LossKind.Collection, type, type);
        }

        // A native program shows only the fields that its code names. Code may also reach a struct's bytes by a cast.
        StateField[] fields = StateField.Of(type);
        if (fields.Length == 0 && type.IsValueType)
        {
            return Unless(put.Equals(read), LossKind.Member, type, put);
        }

        foreach (StateField field in fields)
        {
            if (
                format.Ignores(field)
                || (field.IsOnlyHidden && !judgesWrite)
                || (put is IEnumerable && Collections.IsStorage(field))
            )
            {
                continue;
            }

            object? before = field.Field.GetValue(put);
            object? after = field.Field.GetValue(read);
            if (Compare(field.Field.FieldType, before, after) is { } loss && !IsAcceptedByEquals(field, before, after))
            {
                return (field.IsOnlyHidden ? new(LossKind.Hidden, field.Field.FieldType, loss.Actual) : loss).InMember(
                    type,
                    field.Name
                );
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether a field has its own JSON converter, and <c>Equals</c> says that its value and the deserialized
    /// copy are the same. That is accepted because a type of another library may have caches that the application
    /// cannot mark as ignored.
    /// </summary>
    private static bool IsAcceptedByEquals(StateField field, object? put, object? read) =>
        put is not null
        && !TypeFacts.IsOfRuntime(put.GetType())
        && field.Find<JsonConverterAttribute>() is not null
        && put.Equals(read);

    private Loss? CompareCollections(Type declared, object put, object read)
    {
        Type type = put.GetType();
        object? comparer = Collections.ComparerOf(put);
        object? comparerOfCopy = Collections.ComparerOf(read);
        if (!Equals(comparer, comparerOfCopy) && Compare(typeof(object), comparer, comparerOfCopy) is not null)
        {
            return new(LossKind.Comparer, declared, type);
        }

        if (Collections.Align((IEnumerable)put, (IEnumerable)read) is not { } pairs)
        {
            // An empty copy means that the member was not set. That is no fault of the collection's type.
            return new(LossKind.Member, declared, type);
        }

        (Type keyType, Type elementType) = Collections.TypesOf(
            declared.IsInterface ? declared : type,
            put is IDictionary && read is IDictionary
        );
        for (int position = 0; position < pairs.Count; position++)
        {
            (DictionaryEntry before, DictionaryEntry after) = pairs[position];
            if (
                (Compare(keyType, before.Key, after.Key) ?? Compare(elementType, before.Value, after.Value)) is { } loss
            )
            {
                return Collections.IsStack(type) ? new(LossKind.Collection, declared, type) : loss.InElement(position);
            }
        }

        Loss? beside = TypeFacts.IsOfRuntime(type) || type != read.GetType() ? null : CompareFields(put, read);
        return beside is null or { Kind: LossKind.NoMetadata }
            ? beside
            : beside with
            {
                Kind = LossKind.BesideElements,
            };
    }

    /// <summary>A value and its copy, compared by reference.</summary>
    private readonly record struct Pair(object Put, object Read)
    {
        public bool Equals(Pair other) => ReferenceEquals(Put, other.Put) && ReferenceEquals(Read, other.Read);

        public override int GetHashCode() => RuntimeHelpers.GetHashCode(Read);
    }
}
