using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Raft;
using Loom.Store.Inspection;
using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>
/// Finds the member that already writes the archive in this member's place. No lock is needed: pieces hold committed
/// entries and never change, so a second writer only wastes requests (rule B1).
/// </summary>
/// <remarks>
/// Equal paths do not show that two members share a folder. So a member looks for the writer's last piece in its own
/// place. Members with local folders therefore each keep a whole archive.
/// </remarks>
internal sealed class ArchivePeers(ArchiveContext context, Func<ArchiveStatus> own) : IDisposable
{
    private const string Topic = "loom.archive";
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly IDisposable handler = context.Node.Rpc.Handle(Topic, (_, _) =>
        ValueTask.FromResult(JsonSerializer.SerializeToUtf8Bytes(own(), ArchiveJson.Default.ArchiveStatus))
    );

    // The key with which each member that names the same place encrypts, or "", and when it has said so.
    private readonly ConcurrentDictionary<MemberId, (string Key, long HeardAt)> newestKeys = [];

    // The writer whose piece this member has found in its own place.
    private (MemberId Id, string Place)? verified;

    /// <summary>Returns the status of another member that writes here and keeps up, or null if there is none.</summary>
    /// <param name="isWriter">True if this member writes too. Of two writers, the one with the higher id gives way.</param>
    /// <param name="token">Stops the waiting.</param>
    public async Task<OtherWriter?> FindWriterAsync(bool isWriter, CancellationToken token)
    {
        MemberId failed = default;
        if (verified is var (id, place))
        {
            if (await AskAsync(id, token).ConfigureAwait(false) is { } same && same.Status.Place == place)
            {
                return same;
            }

            failed = id;
            verified = null;
        }

        MemberId self = context.Node.Status.MemberId;
        MemberId[] others =
        [
            .. context
                .Node.Configuration.Members.Select(member => member.Id)
                .Where(other => other != self && other != failed && (!isWriter || other.Value < self.Value)),
        ];
        OtherWriter?[] responses = await Task.WhenAll(others.Select(other => AskAsync(other, token)))
            .ConfigureAwait(false);
        foreach ((MemberId other, OtherWriter? writer) in others.Zip(responses))
        {
            ArchiveStatus? status = writer?.Status;
            if (status is { LastPiece: null } && status.Place == context.Storage.Location)
            {
                // That member is about to write its first piece, which the next round can look for.
                return writer;
            }

            if (status?.LastPiece is { } piece && await context.Storage.ExistsAsync(piece, token).ConfigureAwait(false))
            {
                verified = (other, status.Place);
                return writer;
            }
        }

        return null;
    }

    /// <summary>Returns a member that has lately said that it encrypts with another key than this one, or null.</summary>
    /// <param name="own">The id of this member's newest key, or "" if it has none.</param>
    public (string Name, string Key)? FindOtherKey(string own)
    {
        foreach ((MemberId id, (string key, long heardAt)) in newestKeys)
        {
            if (Stopwatch.GetElapsedTime(heardAt) > context.Pace.Silence)
            {
                newestKeys.TryRemove(new(id, (key, heardAt)));
            }
            else if (key != own && context.Node.Configuration.Find(id) is { } member)
            {
                return (member.Label, key);
            }
        }

        return null;
    }

    public void Dispose() => handler.Dispose();

    private async Task<OtherWriter?> AskAsync(MemberId member, CancellationToken token)
    {
        long asked = Stopwatch.GetTimestamp();
        MemberResponse response = await context
            .Node.Rpc.CallAsync(member, Topic, default, Timeout, token)
            .ConfigureAwait(false);
        ArchiveStatus? status = response.Problem is null
            ? ReportJson.Read(response.Bytes.Span, ArchiveJson.Default.ArchiveStatus)
            : null;
        if (status is { KeyIds: { } keys } && status.Place == context.Storage.Location)
        {
            newestKeys[member] = (keys is [.., var newest] ? newest : "", Stopwatch.GetTimestamp());
        }

        return status is { IsWriting: true } ? new OtherWriter(status, asked) : null;
    }
}

/// <summary>The status of another member that writes the archive, and the timestamp at which it was requested.</summary>
internal sealed record OtherWriter(ArchiveStatus Status, long AskedAt)
{
    /// <summary>
    /// The timestamp up to which all writes can be restored. The writer's lag counts from our request. Counted from its
    /// response, it would cover the writes that were made while that response was on its way.
    /// </summary>
    public long SafeAt => AskedAt - (long)(Status.UnarchivedSeconds * Stopwatch.Frequency);
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(ArchiveStatus))]
internal sealed partial class ArchiveJson : JsonSerializerContext;
