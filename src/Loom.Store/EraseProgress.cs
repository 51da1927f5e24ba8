using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Raft;
using Loom.Store.Backups;
using Loom.Store.Inspection;
using Loom.Store.Replica;

namespace Loom;

/// <summary>
/// Asks all members how far they and their observers have got with an erase, and which other copies of the data they
/// know of (rule S11).
/// </summary>
internal static class EraseProgress
{
    private const string Topic = "loom.erase";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Registers the RPC handler with which this replica tells others how far it has erased deleted values from its
    /// files, and which other copies of the data it knows of.
    /// </summary>
    /// <param name="replica">The replica.</param>
    /// <param name="backups">Returns the storage of its backups, or null if it knows of none.</param>
    public static void Serve(StoreReplica replica, Func<GuardedStorage?> backups) =>
        _ = replica.Rpc.Handle(
            Topic,
            async (request, token) =>
            {
                MemberErasure own = await DescribeAsync(replica, backups, BitConverter.ToInt64(request.Span), token)
                    .ConfigureAwait(false);
                return JsonSerializer.SerializeToUtf8Bytes(own, EraseJson.Default.MemberErasure);
            },
            isForObservers: true
        );

    /// <summary>Asks all members, and returns the current progress of an erase.</summary>
    /// <param name="replica">The replica that asks.</param>
    /// <param name="erased">The revision that is being erased.</param>
    /// <param name="began">The store's revision when the erase started. Any earlier backup may hold the erased
    /// values.</param>
    /// <param name="token">Stops the waiting.</param>
    public static async Task<EraseReport> GatherAsync(
        StoreReplica replica,
        long erased,
        long began,
        CancellationToken token
    )
    {
        IReadOnlyList<MemberResponse> responses = await replica
            .Rpc.CallAllAsync(Topic, BitConverter.GetBytes(began), Timeout, token)
            .ConfigureAwait(false);
        List<ErasedReplica> replicas = [];
        SortedSet<string> copies = new(StringComparer.Ordinal);
        foreach (MemberResponse response in responses)
        {
            MemberErasure? own = response.Problem is null
                ? ReportJson.Read(response.Bytes.Span, EraseJson.Default.MemberErasure)
                : null;
            replicas.Add(
                new()
                {
                    Name = response.Member.Label,
                    IsErased = own?.Revision >= erased,
                    Responds = own is not null,
                    Problem = response.Problem ?? own?.Problem,
                }
            );
            replicas.AddRange(
                from observer in own?.Observers ?? []
                select new ErasedReplica
                {
                    Name = observer.Name,
                    IsObserver = true,
                    IsErased = observer.Revision >= erased,
                }
            );
            copies.UnionWith(own?.Copies ?? []);
        }

        return new EraseReport
        {
            Revision = new Revision(erased),
            Replicas = [.. replicas.OrderBy(one => one.IsObserver).ThenBy(one => one.Name, StringComparer.Ordinal)],
            OtherCopies = [.. copies],
        };
    }

    private static async Task<MemberErasure> DescribeAsync(
        StoreReplica replica,
        Func<GuardedStorage?> backups,
        long began,
        CancellationToken token
    )
    {
        RaftNodeStatus status = replica.Status.Raft;
        ObserverErasure[] observers =
        [
            .. status.ObserverClocks.Select(one => new ObserverErasure(one.Name, one.ErasedRevision)),
        ];
        List<string> copies =
        [
            .. status.NewerObservers.Select(name => $"the observer {name}, which has writes that the cluster has lost"),
        ];
        string? problem = null;
        try
        {
            copies.AddRange(OwnCopies(replica.Options).Select(path => $"{path} on {replica.Options.Name}"));
            copies.AddRange(
                await BackupsAsync(backups(), replica.Options.Name, status.ClusterId, began, token)
                    .ConfigureAwait(false)
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LoomException or RaftException)
        {
            problem = $"Its backups could not be listed: {e.Message}";
        }

        return new MemberErasure(replica.ErasedRevision, observers, [.. copies], problem);
    }

    private static IEnumerable<string> OwnCopies(LoomOptions options)
    {
        string directory = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.DataDirectory));
        string[] inside = [Path.Combine(directory, "audit"), Path.Combine(directory, "records", "given-up")];
        EnumerationOptions readable = new() { IgnoreInaccessible = true };
        string[] aside = Path.GetDirectoryName(directory) is { } parent
            ? Directory.GetDirectories(parent, Path.GetFileName(directory) + ".damaged-*", readable)
            : [];
        string[] sources = new BackupNotes(directory).ReadCopies();
        return [.. inside.Where(Directory.Exists), .. aside, .. sources.Where(Path.Exists)];
    }

    /// <summary>
    /// Lists the backups that may hold erased values. That is every backup from before the erase, because a backup
    /// includes the history, and so may hold a value that was deleted long before.
    /// </summary>
    private static async Task<IEnumerable<string>> BackupsAsync(
        GuardedStorage? storage,
        string member,
        ulong cluster,
        long began,
        CancellationToken token
    )
    {
        if (storage is null)
        {
            return [];
        }

        List<LoomBackupFile> files = await BackupListing.OfAsync(storage, null, token).ConfigureAwait(false);
        return from file in files
            where file.RestorableFrom is not null || file.ClusterId != cluster || !(file.Revision?.Number > began)
            select storage.IsFolder ? $"{file.Path} on {member}" : file.Path;
    }
}

/// <summary>One member's report on an erase.</summary>
/// <param name="Revision">The revision up to which the member has erased its own files.</param>
/// <param name="Observers">The progress of the observers that it feeds.</param>
/// <param name="Copies">The other copies of the data that it knows of, such as backups.</param>
/// <param name="Problem">The reason why that list may be incomplete, or null.</param>
internal sealed record MemberErasure(long Revision, ObserverErasure[] Observers, string[] Copies, string? Problem);

/// <summary>The revision up to which an observer has erased its files.</summary>
internal sealed record ObserverErasure(string Name, long Revision);

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(MemberErasure))]
internal sealed partial class EraseJson : JsonSerializerContext;
