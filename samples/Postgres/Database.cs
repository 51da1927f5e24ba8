using System.Diagnostics;
using Npgsql;

namespace LoomSamples;

/// <summary>A real PostgreSQL on a free port. It is stopped and deleted when this process ends.</summary>
internal sealed class Database
{
    private readonly string programs = Programs.Postgres();
    private readonly int port = new Uri(Server.FreeUrl()).Port;

    // Not in the fleet's folder: the user postgres may not enter that.
    private readonly string directory = $"/tmp/loom-postgres-{Guid.NewGuid():N}";

    public string ConnectionString => $"Host=127.0.0.1;Port={port};Username=postgres;Timeout=60";

    public async Task StartAsync()
    {
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Delete();
        Run("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--locale=C");
        Run("pg_ctl", "start", "--wait", $"--log={directory}/log", "-o", $"-p {port} -h 127.0.0.1 -k {directory}");
        await QueryAsync(OrdersToSql.Schema, _ => 0);
    }

    public async Task<List<T>> QueryAsync<T>(string sql, Func<NpgsqlDataReader, T> read)
    {
        await using NpgsqlConnection connection = new(ConnectionString);
        await connection.OpenAsync();
        await using NpgsqlCommand command = new(sql, connection);
        await using NpgsqlDataReader reader = await command.ExecuteReaderAsync();
        List<T> rows = [];
        while (await reader.ReadAsync())
        {
            rows.Add(read(reader));
        }

        return rows;
    }

    public string ReadLog() => File.ReadAllText($"{directory}/log");

    private void Delete()
    {
        if (File.Exists($"{directory}/postmaster.pid"))
        {
            Run("pg_ctl", "stop", "--wait", "--mode=immediate");
        }

        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <summary>PostgreSQL refuses to run as root.</summary>
    private void Run(string program, params string[] arguments)
    {
        string[] asUser = Environment.IsPrivilegedProcess
            ? ["setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"]
            : [];
        string[] line = [.. asUser, Path.Combine(programs, program), $"--pgdata={directory}", .. arguments];
        using Process process = Process.Start(
            new ProcessStartInfo(line[0], line[1..]) { WorkingDirectory = "/tmp", RedirectStandardOutput = true }
        )!;
        process.BeginOutputReadLine();
        if (!process.WaitForExit(TimeSpan.FromMinutes(3)) || process.ExitCode != 0)
        {
            throw new SampleFailedException($"{program} has failed. Its output is above.");
        }
    }
}
