using System.IO.Compression;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Amazon.S3;
using Amazon.S3.Model;
using Google.Protobuf;
using Loom.Etcd.Protos;
using Loom.S3;
using Loom.Scenarios.Processes;
using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.S3;

/// <summary>Backups of real processes on a real S3 server: kept, restored, cut off, and with a server that hangs.</summary>
[Category(Tier.Full)]
public sealed class S3BackupTests
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private S3Server s3 = null!;
    private string root = "";

    private string KeyFile => Path.Combine(root, "key");

    [OneTimeSetUp]
    public async Task StartServerAsync()
    {
        root = Directory.CreateTempSubdirectory("loom-backups-").FullName;
        _ = LoomBackupKeys.Create(KeyFile);
        s3 = new S3Server();
        await s3.StartAsync();
    }

    [OneTimeTearDown]
    public void StopServer()
    {
        s3?.Dispose();
        Directory.Delete(root, recursive: true);
    }

    [Test]
    public async Task A_member_is_restored_from_its_archive_with_a_base_of_several_parts()
    {
        using ProcessCluster old = await StartAsync([]);
        MemberProcess member = old.Members[0];
        long revision = await FillAsync(member, megabytes: 34);
        uint hash = HashOf(member, revision);
        await RestartAsync(old, [.. Archive(Url("restore")), "--backup-key-file", KeyFile]);
        await member.WaitUntilSaysAsync("is written and verified");
        string url = Url("restore/");
        member.Kill();

        Assert.That(
            await RunAsync(0, "backup", "list", Url("restore")),
            Does.Contain(url).And.Contain(LoomBackupKeys.Load(KeyFile).Ids[0])
        );
        Assert.That(
            await RunAsync(0, "backup", "test", Url("restore"), "--backup-key-file", KeyFile),
            Does.Contain($"revision {revision},")
        );
        Assert.That(await RunAsync(1, "backup", "test", url), Does.Contain("is encrypted with the key"));
        Assert.That(
            await RunAsync(1, "backup", "restore", Url("restore/none"), "--data-dir", root + "/none"),
            Does.Contain("holds no archive")
        );

        using ProcessCluster restored = new([member.Name]);
        await RunAsync(
            0,
            [
                "backup",
                "restore",
                url,
                "--backup-key-file",
                KeyFile,
                "--bump-revision=0",
                .. restored.FlagsOf(restored.Members[0]),
            ]
        );
        await restored.ServeAsync();
        Assert.That(HashOf(restored.Members[0], revision), Is.EqualTo(hash));
    }

    [Test]
    public async Task Retention_deletes_no_object_or_upload_of_another_cluster_or_program()
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions
            {
                DataDirectory = Path.Combine(root, "keep"),
                BackupStorage = new LoomS3Storage("s3://backups/keep", s3.Client),
                BackupKeepDays = 3,
                ArchivePace = new()
                {
                    Round = TimeSpan.FromMilliseconds(100),
                    UpkeepRounds = 8,
                    DaySeconds = 1,
                },
            }
        );
        await store.PutAsync("a", "1");
        await Wait.UntilAsync(() => store.Replica.Archive!.From is not null);
        ArchiveFile first = (await s3.NamesAsync("keep"))
            .Select(name => ArchiveFile.Parse(name))
            .First(file => file is { IsBase: true })!;
        string stranger = (first with { Cluster = 1, Generation = 0 }).Name;
        string[] others = [stranger, $"{first.Name}.keep", $"below/{first.Name}"];
        await Task.WhenAll(others.Select(name => s3.PutAsync("keep/" + name, "not ours")));
        string foreign = (
            await s3.Client.InitiateMultipartUploadAsync(S3Server.Bucket, $"keep/{stranger}.part")
        ).UploadId;

        string[] left = await Wait.UntilAsync(
            async () =>
            {
                await store.PutAsync("a", "2");
                return await s3.NamesAsync("keep");
            },
            names => !names.Contains(first.Name),
            _ => $"{store.Replica.Archive}"
        );

        Assert.That(left, Is.SupersetOf(others));
        Assert.That((await s3.UploadsAsync("keep")).Select(upload => upload.UploadId), Has.Member(foreign));
        await store.DisposeAsync();
        await RunAsync(0, "backup", "test", Url("keep"));
    }

    [Test]
    public async Task An_upload_that_is_cut_off_is_no_backup_and_its_pieces_are_removed()
    {
        using Relay relay = new(s3.Endpoint);
        using ProcessCluster cluster = await StartAsync([]);
        MemberProcess member = cluster.Members[0];
        long revision = await FillAsync(member, megabytes: 26);

        // The first piece arrives whole, and the second does not.
        relay.FreezeAfter(20 << 20);
        await RestartAsync(cluster, [.. Archive(Url("cut", relay.Endpoint))]);
        await Wait.UntilAsync(() => relay.IsFrozen, cluster.Outputs);
        member.Kill();

        MultipartUpload cut = (await s3.UploadsAsync("cut")).Single();
        Assert.That(
            (await s3.Client.ListPartsAsync(S3Server.Bucket, cut.Key, cut.UploadId)).Parts,
            Has.Count.EqualTo(1)
        );
        Assert.That(await s3.NamesAsync("cut"), Has.None.EndWith(".base"));
        Assert.That(await RunAsync(1, "backup", "test", Url("cut")), Does.Contain("no base"));

        await RestartAsync(cluster, [.. Archive(Url("cut"))]);
        await member.WaitUntilSaysAsync("is written and verified");
        Assert.That((await s3.UploadsAsync("cut")).Select(upload => upload.UploadId), Has.No.Member(cut.UploadId));
        Assert.That(await RunAsync(0, "backup", "test", Url("cut")), Does.Contain($"revision {revision},"));
    }

    [Test]
    public async Task A_server_that_hangs_shows_as_a_failed_backup_and_no_report_holds_the_credentials()
    {
        using Relay relay = new(s3.Endpoint);
        relay.Freeze();
        using ProcessCluster cluster = await StartAsync([]);
        await RestartAsync(cluster, Archive(Url("hang", relay.Endpoint) + "&timeout=3s"));
        MemberProcess member = cluster.Members[0];
        await FillAsync(member, megabytes: 1);
        string[] call = ["--endpoints", member.ClientUrl, "--timeout", "1m"];
        await cluster.UntilAsync(async () =>
            Regex.IsMatch(
                await Http.GetStringAsync(new Uri(member.ClientUrl + "/metrics")),
                "\nloom_backup_failures_total [1-9]"
            )
        );
        await FillAsync(member, megabytes: 1);

        Assert.That(await RunAsync(null, [.. call, "status"]), Does.Contain("within the timeout of 3s"));
        Assert.That(await RunAsync(null, [.. call, "doctor", "--wait", "15s"]), Does.Contain("backup-fails"));
        string report = Path.Combine(root, "report.tar.gz");
        await RunAsync(0, [.. call, "debug", "collect", "--file", report]);
        Assert.That(
            TextOf(report),
            Does.Contain("s3://backups/hang").And.Not.Contain(S3Server.Secret).And.Not.Contain(S3Server.KeyId)
        );

        relay.Thaw();
        await member.WaitUntilSaysAsync("is written and verified");
        Assert.That(member.Error, Does.Not.Contain(S3Server.Secret).And.Not.Contain(S3Server.KeyId));
    }

    [Test]
    public async Task Save_replaces_no_object_unasked_and_a_broken_download_is_not_called_damage()
    {
        using ProcessCluster cluster = await StartAsync([]);
        await FillAsync(cluster.Members[0], megabytes: 2);
        string[] save =
        [
            "--endpoints",
            cluster.Members[0].ClientUrl,
            "--timeout",
            "1m",
            "backup",
            "save",
            Url("save/a b%20.backup"),
        ];
        await RunAsync(0, save);
        Assert.That(await RunAsync(1, save), Does.Contain("exists already"));
        await RunAsync(0, [.. save, "--force"]);
        Assert.That(await s3.NamesAsync("save"), Is.EqualTo(new[] { "a b%20.backup" }));

        using Relay relay = new(s3.Endpoint);
        relay.BreakAfter(1 << 20);
        string directory = Path.Combine(root, "broken");
        Assert.That(
            await RunAsync(1, "backup", "restore", Url("save/a b%20.backup", relay.Endpoint), "--data-dir", directory),
            Does.Contain("The storage could not read").And.Not.Contain("damaged")
        );
        Assert.That(Directory.Exists(directory), Is.False);
    }

    [Test]
    public async Task A_restore_goes_on_after_broken_connections_and_says_where_it_is()
    {
        using ProcessCluster cluster = await StartAsync([]);
        MemberProcess member = cluster.Members[0];
        await FillAsync(member, megabytes: 6);
        await RunAsync(0, "--endpoints", member.ClientUrl, "--timeout", "1m", "backup", "save", Url("resume/one"));
        member.Kill();

        // No connection carries the whole object.
        using Relay relay = new(s3.Endpoint);
        relay.DropEachAfter(1 << 20);
        relay.Throttle(100_000);
        member.DataDirectory += "-restored";
        cluster.Start(member, "--restore-from", Url("resume/one", relay.Endpoint));
        await member.WaitUntilSaysAsync("The restore is ");
        await Wait.UntilAsync(
            () => RunAsync(null, "--endpoints", member.ClientUrl, "status"),
            said => Regex.IsMatch(said, @"is being restored, and is verifying the backup: \d\.\d of \d\.\d MiB")
        );

        relay.Throttle(int.MaxValue);
        await member.WaitUntilSaysAsync("This member is restored");
        await member.WaitUntilReadyAsync();
    }

    [Test]
    public async Task A_download_never_joins_two_versions_of_an_object()
    {
        using Relay relay = new(s3.Endpoint);
        relay.DropEachAfter(1 << 20);
        using AmazonS3Client client = new(
            S3Server.KeyId,
            S3Server.Secret,
            new AmazonS3Config { ServiceURL = "http://" + relay.Endpoint, ForcePathStyle = true }
        );
        await s3.PutAsync("versions/one", new string('a', 3 << 20));
        await using Stream download = await new LoomS3Storage("s3://backups/versions", client).OpenReadAsync(
            "one",
            default
        );
        await download.ReadExactlyAsync(new byte[100]);
        await s3.PutAsync("versions/one", new string('b', 3 << 20));

        using MemoryStream rest = new();
        await Assert.ThatAsync(
            () => download.CopyToAsync(rest),
            Throws.InstanceOf<IOException>().With.Message.Contains("the same object")
        );
        Assert.That(rest.ToArray().AsSpan().Contains((byte)'b'), Is.False);
    }

    [Test]
    public async Task An_application_uses_its_own_client_and_a_bad_backup_leaves_nothing_behind()
    {
        LoomS3Storage storage = new("s3://backups/embedded", s3.Client);
        LoomOptions options = new() { DataDirectory = Path.Combine(root, "embedded"), BackupStorage = storage };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        await store.PutAsync("a", "1");
        await Wait.UntilAsync(() => store.Replica.Archive!.From is not null);
        await store.DisposeAsync();
        string[] before = await s3.NamesAsync("embedded");
        string archive = (await LoomBackup.ListAsync(storage)).Single().Name;

        // The first fails its check. The source of the second breaks off behind its first piece.
        await Assert.ThrowsAsync<LoomException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(new byte[100]), storage, "bad")
        );
        Pipe pipe = new(new PipeOptions(pauseWriterThreshold: 0));
        await pipe.Writer.WriteAsync(new byte[17 << 20]);
        Task saving = LoomBackup.SaveAsync(pipe.Reader.AsStream(), storage, "broken");
        await Wait.UntilAsync(() => s3.UploadsAsync("embedded"), uploads => uploads.Count == 1);
        await pipe.Writer.CompleteAsync(new IOException("the source broke off"));
        await Assert.ThrowsAsync<IOException>(() => saving);

        Assert.That(await s3.NamesAsync("embedded"), Is.EqualTo(before));
        Assert.That(await s3.UploadsAsync("embedded"), Is.Empty);
        LoomRestoreReport restored = await LoomBackup.RestoreAsync(
            storage,
            archive,
            new LoomOptions { DataDirectory = Path.Combine(root, "again") }
        );
        Assert.That(restored.Backup.Hash, Is.EqualTo((await LoomBackup.TestRestoreAsync(storage, archive)).Hash));

        (options.DataDirectory, options.RestoreFrom) = (Path.Combine(root, "third"), restored.Backup.Path);
        await using LoomStore third = await LoomStore.OpenAsync(options);
        Assert.That(third.Get("a"u8.ToArray()), Is.Not.Null);
    }

    [Test]
    public async Task Credentials_come_from_a_profile_or_a_web_identity_and_wrong_ones_are_not_shown()
    {
        string[] list = ["backup", "list", "s3://backups/none"];
        Dictionary<string, string> With(params string[] pairs) =>
            pairs
                .Append($"AWS_ENDPOINT_URL_S3=http://{s3.Endpoint}")
                .Append("AWS_EC2_METADATA_DISABLED=true")
                .Select(pair => pair.Split('=', 2))
                .ToDictionary(pair => pair[0], pair => pair[1]);
        string profile = Path.Combine(root, "profile"),
            token = Path.Combine(root, "token");
        await File.WriteAllTextAsync(
            profile,
            $"[mine]\naws_access_key_id={S3Server.KeyId}\naws_secret_access_key={S3Server.Secret}\n"
        );
        await File.WriteAllTextAsync(token, "the-token-of-a-pod");

        Assert.That(await RunAsync(With(), 1, list), Does.Contain("no usable credentials"));
        Assert.That(
            await RunAsync(
                With($"AWS_ACCESS_KEY_ID={S3Server.KeyId}", "AWS_SECRET_ACCESS_KEY=a-wrong-secret"),
                1,
                list
            ),
            Does.Contain("403")
                .And.Contain("Check the credentials")
                .And.Not.Contain("a-wrong-secret")
                .And.Not.Contain(S3Server.KeyId)
        );
        await RunAsync(With($"AWS_SHARED_CREDENTIALS_FILE={profile}", "AWS_PROFILE=mine"), 0, list);

        string tokenService = $"http://127.0.0.1:{FreePorts.Take()}/";
        using HttpListener listener = new() { Prefixes = { tokenService } };
        listener.Start();
        Task<string> asked = GiveCredentialsAsync(listener);
        await RunAsync(
            With(
                $"AWS_WEB_IDENTITY_TOKEN_FILE={token}",
                "AWS_ROLE_ARN=arn:aws:iam::123456789012:role/loom",
                "AWS_REGION=eu-west-1",
                $"AWS_ENDPOINT_URL_STS={tokenService}"
            ),
            1,
            ["backup", "list", $"s3://backups?endpoint={tokenService}"]
        );
        Assert.That(
            await asked.WaitAsync(Wait.Timeout),
            Does.Contain("WebIdentityToken=the-token-of-a-pod")
                .And.Contain($"Credential={S3Server.KeyId}/")
                .And.Contain("the-session")
        );
    }

    [Test]
    public async Task A_server_that_cannot_copy_gets_the_tested_backup_once_more()
    {
        await using LoomStore store = await LoomStore.OpenAsync(
            new LoomOptions { DataDirectory = Path.Combine(root, "relayed") }
        );
        for (int i = 0; i < 17; i++)
        {
            await store.PutAsync(new[] { (byte)i }, RandomNumberGenerator.GetBytes(1 << 20));
        }

        using WithoutCopy client = new(s3.Endpoint);
        LoomS3Storage storage = new("s3://backups/relayed", client);
        await using Stream archive = await store.Maintenance.OpenBackupAsync();
        LoomBackupReport saved = await LoomBackup.SaveAsync(archive, storage, "one");

        Assert.That((await LoomBackup.TestRestoreAsync(storage, "one")).Hash, Is.EqualTo(saved.Hash));
        Assert.That(await s3.UploadsAsync("relayed"), Is.Empty);
    }

    /// <summary>As rclone responds for a bucket without uploads. A missing bucket stays an error.</summary>
    [TestCase("NoSuchUpload", true)]
    [TestCase("NoSuchBucket", false)]
    public async Task A_404_for_the_list_of_uploads_means_that_there_is_none(string code, bool isEmpty)
    {
        string url = $"http://127.0.0.1:{FreePorts.Take()}/";
        using HttpListener listener = new() { Prefixes = { url } };
        listener.Start();
        using AmazonS3Client client = new(
            "id",
            "secret",
            new AmazonS3Config { ServiceURL = url, ForcePathStyle = true }
        );
        Task<List<string>> parts = new LoomS3Storage("s3://backups/prod", client)
            .ListUnfinishedUploadsAsync(default)
            .ToListAsync()
            .AsTask();
        HttpListenerContext call = await listener.GetContextAsync().WaitAsync(Wait.Timeout);
        call.Response.StatusCode = 404;
        call.Response.Close(Encoding.UTF8.GetBytes($"<Error><Code>{code}</Code></Error>"), willBlock: true);

        await Assert.ThatAsync(() => parts, isEmpty ? Is.Empty : Throws.InstanceOf<IOException>());
    }

    [Test]
    public async Task The_password_of_a_proxy_is_not_shown()
    {
        using TcpListener proxy = new(IPAddress.Loopback, 0);
        proxy.Start();
        _ = Task.Run(async () =>
        {
            while (true)
            {
                using TcpClient caller = await proxy.AcceptTcpClientAsync();
                _ = await caller.GetStream().ReadAsync(new byte[4096]);
                await caller.GetStream().WriteAsync("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
            }
        });
        string url = $"http://ann:a-secret@{proxy.LocalEndpoint}";
        Dictionary<string, string> variables = new(S3Server.Credentials)
        {
            ["HTTPS_PROXY"] = url,
            ["https_proxy"] = url,
        };
        Assert.That(
            await RunAsync(variables, 1, ["backup", "list", "s3://backups?endpoint=https://s3.example.invalid"]),
            Does.Contain($"http://{proxy.LocalEndpoint}").And.Not.Contain("a-secret")
        );
    }

    /// <summary>Stands in for AWS's token service, and refuses the call that follows. Returns both requests.</summary>
    private static async Task<string> GiveCredentialsAsync(HttpListener listener)
    {
        HttpListenerContext call = await listener.GetContextAsync();
        using StreamReader body = new(call.Request.InputStream);
        string request = await body.ReadToEndAsync();
        string response = $"""
            <AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
            <AccessKeyId>{S3Server.KeyId}</AccessKeyId><SecretAccessKey>{S3Server.Secret}</SecretAccessKey><SessionToken>the-session</SessionToken>
            <Expiration>{DateTime.UtcNow.AddHours(
                1
            ):O}</Expiration></Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>
            """;
        call.Response.Close(Encoding.UTF8.GetBytes(response), willBlock: true);
        call = await listener.GetContextAsync();
        request += call.Request.Headers;
        call.Response.StatusCode = 403;
        call.Response.Close();
        return request;
    }

    private static string[] Archive(string url) => ["--backup-url", url];

    private static async Task<ProcessCluster> StartAsync(string[] flags)
    {
        ProcessCluster cluster = new(["solo"]);
        (cluster.Members[0].Environment, cluster.Members[0].Options) = (S3Server.Credentials, flags);
        return await cluster.ServeAsync();
    }

    private static Task RestartAsync(ProcessCluster cluster, string[] flags)
    {
        cluster.Members[0].Kill();
        cluster.Members[0].Options = flags;
        return cluster.StartAsync();
    }

    /// <summary>Returns the revision of the last put.</summary>
    private static async Task<long> FillAsync(MemberProcess member, int megabytes)
    {
        long revision = 0;
        for (int i = 0; i < megabytes; i++)
        {
            PutRequest put = new()
            {
                Key = ByteString.CopyFromUtf8($"key-{i}"),
                Value = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(1 << 20)),
            };
            revision = (await member.Kv().PutAsync(put)).Header.Revision;
        }

        return revision;
    }

    private static uint HashOf(MemberProcess member, long revision) =>
        member.Maintenance().HashKV(new HashKVRequest { Revision = revision }).Hash;

    private static string TextOf(string report)
    {
        using GZipStream unpacked = new(File.OpenRead(report), CompressionMode.Decompress);
        using StreamReader reader = new(unpacked);
        return reader.ReadToEnd();
    }

    private static Task<string> RunAsync(int? exitCode, params string[] arguments) =>
        RunAsync(S3Server.Credentials, exitCode, arguments);

    /// <summary>Returns all that the command printed.</summary>
    private static async Task<string> RunAsync(
        Dictionary<string, string> environment,
        int? exitCode,
        string[] arguments
    )
    {
        using WatchedProcess process = new();
        process.Start(
            NodeProgram.StartInfo(NodeProgram.Command(NodeProgram.Today, arguments), environment: environment)
        );
        int code = await process.WaitForExitAsync();
        Assert.That(code, Is.EqualTo(exitCode ?? code), () => process.Tail());
        return Regex.Replace(string.Join(' ', process.Lines), @"\s+", " ");
    }

    private string Url(string key, string? endpoint = null) =>
        $"s3://{S3Server.Bucket}/{key}?endpoint=http://{endpoint ?? s3.Endpoint}";

    /// <summary>Gets for the copy of a piece what rclone responds: success, and no result.</summary>
    private sealed class WithoutCopy(string endpoint)
        : AmazonS3Client(
            S3Server.KeyId,
            S3Server.Secret,
            new AmazonS3Config { ServiceURL = "http://" + endpoint, ForcePathStyle = true }
        )
    {
        public override Task<CopyPartResponse> CopyPartAsync(
            CopyPartRequest request,
            CancellationToken cancellationToken = default
        ) => Task.FromResult(new CopyPartResponse());
    }
}
