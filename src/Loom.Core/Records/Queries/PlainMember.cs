using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>A member of a record whose value depends on its own JSON alone, so that it can be read without the others.</summary>
/// <remarks>Whatever this class does not know needs the whole record. So a gap in its rules costs time, and changes no answer.</remarks>
internal sealed class PlainMember
{
    private static readonly ConditionalWeakTable<JsonTypeInfo, ConcurrentDictionary<MemberInfo, PlainMember?>> Known =
    [];

    private readonly JsonTypeInfo contract;
    private readonly JsonMemberNames? names;

    private PlainMember(JsonPropertyInfo member)
    {
        contract = StateMembers.ContractOf(member);
        names = JsonMemberNames.Of(contract);
        HasObjects = names?.AllTypes().Any(one => one.Type.Kind == JsonTypeInfoKind.Object) == true;
        Term = new(TermKind.RequiredMember, new Term(TermKind.Record))
        {
            Name = member.Name,
            IgnoresCase = member.Options.PropertyNameCaseInsensitive,
        };
    }

    /// <summary>The term that finds the member's JSON. A record that lacks it must be read whole, for its default.</summary>
    public Term Term { get; }

    /// <summary>Whether the value may have objects, whose classes can have changed since it was stored.</summary>
    public bool HasObjects { get; }

    /// <summary>Returns the member that an expression reads of a record, or null if it is not plain.</summary>
    public static PlainMember? Of(RecordParameters record, MemberExpression access) =>
        record.Contract is { } owner && owner.Type == record.Value.Type
            ? Known.GetOrCreateValue(owner).GetOrAdd(access.Member, Find, owner)
            : null;

    /// <summary>Deserializes the member's JSON, with the steps that the read of its record would apply to it.</summary>
    public object? Read(in Scalar json, int version, KeptDefaults defaults)
    {
        if (json.IsNull || !HasObjects)
        {
            return JsonFormat.Read(json.IsNull ? "null"u8 : json.Bytes, contract);
        }

        ReadOnlyMemory<byte> bytes = json.Bytes.ToArray();
        bytes = defaults.IsEmpty ? bytes : defaults.Fill(version, names, bytes);
        return JsonFormat.Read(names!.Marks.BeforeRead(bytes).Span, contract);
    }

    private static PlainMember? Find(MemberInfo source, JsonTypeInfo owner)
    {
        bool isPlainOwner =
            owner is
            {
                Kind: JsonTypeInfoKind.Object,
                PolymorphismOptions: null,
                NumberHandling: null,
                OnDeserializing: null,
                OnDeserialized: null,
                PreferredPropertyObjectCreationHandling: null,
                Options:
                {
                    TypeInfoResolver: StateResolver { Modifiers.Count: 1 },
                    RespectNullableAnnotations: false,
                    PreferredObjectCreationHandling: JsonObjectCreationHandling.Replace,
                },
            };
        JsonPropertyInfo? member = isPlainOwner
            ? owner.Properties.FirstOrDefault(one => StateMembers.IsFieldOf(one, source))
            : null;
        return
            member
                is { CustomConverter: null, NumberHandling: null, ObjectCreationHandling: null, IsExtensionData: false }
            && member.PropertyType
                == (source is PropertyInfo property ? property.PropertyType : ((FieldInfo)source).FieldType)
            && FormerTypes.Of(member) is null
            && MemberChecks.Of(owner, owner, member, source) is null
            ? new(member)
            : null;
    }
}
