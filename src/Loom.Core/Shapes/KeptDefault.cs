using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Loom.Core.Shapes;

/// <summary>The default that a map's shape stores for a member, where the class of this process would read another.</summary>
/// <remarks>
/// It is the value of each record that lacks the member, as a column's default is for the rows that are older than the column.
/// An initializer such as <c>DateTime.UtcNow.Year</c> decides it once, when the first class with the member writes.
/// </remarks>
/// <param name="Member">The member of this process.</param>
/// <param name="Json">The stored default.</param>
/// <param name="Differs">Whether the terms of this process have another default, so that no query may rely on them.</param>
internal sealed record KeptDefault(JsonPropertyInfo Member, JsonElement Json, bool Differs)
{
    /// <summary>Returns the defaults that a class must take from a stored shape. The class must have passed <see cref="ShapeRules"/>.</summary>
    public static IEnumerable<KeptDefault> AllOf(ValueShape stored, ValueShape own) =>
        from place in new ShapeUnion(stored, own).Shared
        from member in place.Stored.Members is null ? [] : place.Own.Members ?? []
        let kept = Of(place.StoredAs(member), member)
        where kept is not null
        select kept;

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
        return differs || own.OwnDefault!.MustBeFilled ? new(own.Property, json, differs) : null;
    }
}
