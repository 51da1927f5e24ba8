using System.Text.Json;
using System.Text.Json.Nodes;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.Core.Subscriptions;

/// <summary>Finds a member of a change that a target would miss, because the class of this process lacks it.</summary>
/// <remarks>
/// An unknown member that has its default is not missed: to the target, such a record is like one from before that member. So an
/// old server goes on after a rollback, until a record has really used the new member.
/// </remarks>
internal sealed class MissedMembers<TKey, TValue>(MapLayout<TKey, TValue> layout, ILoomStore store)
{
    private UnknownMembers known = UnknownMembers.NotListed;

    /// <summary>Returns the name of such a member of a readable put, or null.</summary>
    /// <param name="record">The record that was put.</param>
    /// <param name="replaced">The record before, if the target has got that and this process can read it.</param>
    /// <param name="isReplacedLost">Whether the target has got a record before, whose members are not known.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async ValueTask<string?> FindAsync(
        KeyValue record,
        KeyValue? replaced,
        bool isReplacedLost,
        CancellationToken ct
    )
    {
        if (isReplacedLost || layout.Serializer is not JsonValues<TValue> json)
        {
            return layout.FirstUnknown(record);
        }

        if (Find() is null)
        {
            return null;
        }

        // A release may have added the member since the shape was read.
        await RefreshAsync(ct).ConfigureAwait(false);
        return Find();

        // A change back to the default is a change too, so the record before counts as well.
        string? Find() => FirstWithValue(json, record) ?? (replaced is null ? null : FirstWithValue(json, replaced));
    }

    /// <summary>Returns whether a value that this process cannot read may be a valid one of a newer release.</summary>
    public async ValueTask<bool> MayBeOfNewerClassAsync(CancellationToken ct)
    {
        await RefreshAsync(ct).ConfigureAwait(false);
        return known.HasNewerValues;
    }

    private async ValueTask RefreshAsync(CancellationToken ct)
    {
        RangeResult read = await store
            .RangeAsync(StoredShape.Query(layout.Indexes.Keys.Records), ReadConsistency.Local, ct)
            .ConfigureAwait(false);
        known = layout.Shape.Describe().UnknownIn(read.KeyValues is [var only] ? MapShape.Read(only.Value.Span) : null);
    }

    private string? FirstWithValue(JsonValues<TValue> json, KeyValue record)
    {
        if (layout.FirstUnknown(record) is null)
        {
            return null;
        }

        // Without the defaults, a second look finds exactly the members that matter.
        JsonMemberNames names = JsonMemberNames.Of(json.Contract)!;
        JsonNode whole = names.Parse(RecordVersion.Split(record.Value).Value.Span)!;
        foreach ((JsonMemberNames type, JsonObject members) in names.ObjectsIn(whole))
        {
            foreach ((string name, JsonNode? value) in members.Where(one => type.Find(one.Key) is null).ToArray())
            {
                if (known.IsDefault(type.Type.Type, name, JsonElement.Parse(value?.ToJsonString() ?? "null")))
                {
                    members.Remove(name);
                }
            }
        }

        return json.FirstUnknown(names.Write(whole));
    }
}
