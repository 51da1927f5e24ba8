using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Shapes;

/// <summary>The default that a map's shape stores for a member, where the class of this process may read another.</summary>
/// <remarks>
/// It is the value of each record that lacks the member, as a column's default is for the rows that are older than the column.
/// An initializer such as <c>DateTime.UtcNow.Year</c> decides it once, when the first class with the member writes.
/// </remarks>
/// <param name="Member">The member of this process.</param>
/// <param name="Json">The stored default.</param>
/// <param name="Differs">Whether the terms of this process have another default, so that no query may rely on them.</param>
internal sealed record KeptDefault(JsonPropertyInfo Member, JsonElement Json, bool Differs)
{
    /// <summary>
    /// The text that shows that a record has the member, or null if another member has the same name. It saves parsing the
    /// records of a class whose constructor gives the stored default, but may give another tomorrow.
    /// </summary>
    public byte[]? Marker { get; private init; }

    /// <summary>Returns the defaults that a class must take from a stored shape. The class must have passed <see cref="ShapeRules"/>.</summary>
    public static IEnumerable<KeptDefault> AllOf(ValueShape stored, ValueShape own) =>
        from place in new ShapeUnion(stored, own).Shared
        from member in place.Stored.Members is null ? [] : place.Own.Members ?? []
        let kept = Of(place.StoredAs(member), member)
        where kept is not null
        let isUnique = own.Types.Sum(type => type.Members?.Count(one => one.Name == member.Name) ?? 0) == 1
        select isUnique && !kept.Differs && !member.OwnDefault!.MustBeFilled
            ? kept with
            {
                Marker = Encoding.UTF8.GetBytes($"\"{member.Name}\":"),
            }
            : kept;

    /// <summary>Returns what a member must take from its stored counterpart, or null if it reads each record rightly as it is.</summary>
    public static KeptDefault? Of(MemberShape? stored, MemberShape own)
    {
        // Each record lacks a member that the shape does not have yet.
        stored ??= own with { MayBeMissing = true };
        if (!stored.MayBeMissing || own.Property is null || DefaultValues.Parse(stored.Default) is not { } json)
        {
            return null;
        }

        bool differs = own.Default is null || DefaultValues.Differ(stored, own);
        return differs || own.OwnDefault is { MustBeFilled: true } or { Source: DefaultSource.Constructor }
            ? new(own.Property, json, differs)
            : null;
    }
}
