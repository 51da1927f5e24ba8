using Hangfire;
using Hangfire.Logging;
using Hangfire.PostgreSql;
using Hangfire.PostgreSql.Factories;
using Npgsql;

namespace Loom.Bench.Jobs;

/// <summary>Hangfire's client and server in this process, on the three servers of <see cref="PostgresServers"/>.</summary>
internal sealed class HangfirePeer(string root) : IAsyncDisposable
{
    private static readonly string Payload = new('x', JobLoad.PayloadBytes);
    private readonly PostgresServers postgres = new(root);

    /// <summary>
    /// A commit waits for a standby's flush and not for its apply, as in Loom. Statements are prepared, connections
    /// are not reset, and the pool is larger than any load needs.
    /// </summary>
    private string Connection =>
        $"Host=127.0.0.1;Port={postgres.PrimaryPort};Username=postgres;Database=postgres;"
        + "Options=-c synchronous_commit=on;Maximum Pool Size=250;Max Auto Prepare=100;No Reset On Close=true;"
        + "SSL Mode=Disable;GSS Encryption Mode=Disable";

    public async Task StartAsync(CancellationToken token)
    {
        // Hangfire retries what fails. Without its warnings, a wrong setup would only look slow.
        GlobalConfiguration
            .Configuration.SetDataCompatibilityLevel(CompatibilityLevel.Version_180)
            .UseColouredConsoleLogProvider(LogLevel.Warn)
            .UseSimpleAssemblyNameTypeSerializer()
            .UseRecommendedSerializerSettings();
        await postgres.StartAsync(token);
        await JobLoad.UntilAsync(
            "two synchronous standbys",
            async () => (await CountAsync("pg_stat_replication where sync_state = 'quorum'", token)).Rows == 2,
            token
        );
    }

    /// <summary>Runs a load, and then waits until each of its jobs has succeeded.</summary>
    public async Task<JobResult> MeasureAsync(JobLoad load, bool longPolling, CancellationToken token)
    {
        PostgreSqlStorageOptions options = new()
        {
            EnableLongPolling = longPolling,
            QueuePollInterval = TimeSpan.FromMilliseconds(50),
        };
        PostgreSqlStorage storage = new(new NpgsqlConnectionFactory(Connection, options), options);
        using SemaphoreSlim places = new(load.Backlog);
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(token);
        BackgroundJobClient client = new(storage);
        Task producing = Task.WhenAll(
            Enumerable
                .Range(0, load.Workers)
                .Select(_ =>
                    Task.Factory.StartNew(() => Produce(client, places, stop.Token), TaskCreationOptions.LongRunning)
                )
        );

        // At Hangfire's rate, a backlog that fills during the measured time would take a large part of that time.
        await JobLoad.UntilAsync(
            "Hangfire's backlog to fill",
            () => Task.FromResult(places.CurrentCount == 0 || producing.IsCompleted),
            token
        );
        using BackgroundJobServer server = new(
            new BackgroundJobServerOptions { WorkerCount = load.Workers, Activator = new Handlers(places) },
            storage
        );
        JobResult rate;
        try
        {
            rate = await SampleAsync(load, token);
        }
        finally
        {
            await stop.CancelAsync();
            await producing;
        }

        await JobLoad.UntilAsync(
            "the end of Hangfire's backlog",
            async () => (await CountAsync("hangfire.job where statename <> 'Succeeded'", token)).Rows == 0,
            token
        );
        return rate;
    }

    public ValueTask DisposeAsync()
    {
        NpgsqlConnection.ClearAllPools();
        return postgres.DisposeAsync();
    }

    /// <summary>Hangfire's client has no asynchronous calls, so each producer is a thread.</summary>
    private static void Produce(BackgroundJobClient client, SemaphoreSlim places, CancellationToken stop)
    {
        string payload = Payload;
        try
        {
            while (true)
            {
                places.Wait(stop);
                client.Enqueue<Handler>(handler => handler.Run(payload));
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested) { }
    }

    private async Task<JobResult> SampleAsync(JobLoad load, CancellationToken token)
    {
        // The planner gets statistics of tables under load. Autovacuum would bring them only after a minute.
        await Task.Delay(load.Lead / 2, token);
        await using (NpgsqlConnection connection = new(Connection))
        {
            await connection.OpenAsync(token);
            await using NpgsqlCommand vacuum = new(
                "vacuum (analyze, truncate false) hangfire.job, hangfire.jobqueue, hangfire.jobparameter, hangfire.state, hangfire.lock",
                connection
            );
            await vacuum.ExecuteNonQueryAsync(token);
        }

        await Task.Delay(load.Lead / 2, token);

        // Other sessions see a commit only after the standby has confirmed it. So these jobs are durably complete.
        const string Succeeded = "hangfire.job where statename = 'Succeeded'";
        (long before, DateTime from) = await CountAsync(Succeeded, token);
        await Task.Delay(load.Measured, token);
        (long after, DateTime to) = await CountAsync(Succeeded, token);
        return new JobResult((after - before) / (to - from).TotalSeconds);
    }

    private async Task<(long Rows, DateTime At)> CountAsync(string rows, CancellationToken token)
    {
        await using NpgsqlConnection connection = new(Connection);
        await connection.OpenAsync(token);
        await using NpgsqlCommand count = new($"select count(*), statement_timestamp() from {rows}", connection);
        await using NpgsqlDataReader reader = await count.ExecuteReaderAsync(token);
        await reader.ReadAsync(token);
        return (reader.GetInt64(0), reader.GetDateTime(1));
    }

    /// <summary>The job. It only frees its place in the backlog.</summary>
    internal sealed class Handler(SemaphoreSlim places)
    {
        public void Run(string payload) => places.Release();
    }

    private sealed class Handlers(SemaphoreSlim places) : JobActivator
    {
        public override object ActivateJob(Type jobType) => new Handler(places);
    }
}
