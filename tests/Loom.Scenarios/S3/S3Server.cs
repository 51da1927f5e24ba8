using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;
using Loom.TestSupport;

namespace Loom.Scenarios.S3;

/// <summary>A real S3 server on loopback, SeaweedFS, which checks signatures. Only for <see cref="Tier.Full"/>.</summary>
internal sealed class S3Server : IDisposable
{
    public const string Bucket = "backups";
    public const string KeyId = "TESTKEYIDTESTKEYID";
    public const string Secret = "test-secret-that-must-not-be-shown";

    private readonly string program = Programs.Require("weed");
    private readonly string directory = Directory.CreateTempSubdirectory("loom-s3-").FullName;
    private readonly WatchedProcess process = new();
    private readonly int port = FreePorts.Take();

    public S3Server() =>
        Client = new AmazonS3Client(
            new BasicAWSCredentials(KeyId, Secret),
            new AmazonS3Config
            {
                ServiceURL = "http://" + Endpoint,
                ForcePathStyle = true,
                MaxErrorRetry = 0,
            }
        );

    /// <summary>Host and port.</summary>
    public string Endpoint => $"127.0.0.1:{port}";

    public AmazonS3Client Client { get; }

    public static Dictionary<string, string> Credentials =>
        new() { ["AWS_ACCESS_KEY_ID"] = KeyId, ["AWS_SECRET_ACCESS_KEY"] = Secret };

    /// <summary>Returns when the bucket takes objects.</summary>
    public async Task StartAsync()
    {
        await LaunchAsync([], "127.0.0.1");
        await UntilWorksAsync(() => Client.PutBucketAsync(Bucket));
        await UntilWorksAsync(() => PutAsync("ready", "yes"));
    }

    /// <summary>Starts it in the network namespace of a process, where <see cref="Client"/> does not reach it. Returns its URL.</summary>
    public async Task<string> StartBesideAsync(WatchedProcess network, string address)
    {
        string[] enter = ["nsenter", "-t", $"{network.Id}", "-n"];
        await LaunchAsync(enter, address);
        string url = $"http://{address}:{port}";
        string[] put =
        [
            "curl",
            "-s",
            "--noproxy",
            "*",
            "-m",
            "30",
            "-X",
            "PUT",
            "-w",
            " %{http_code}",
            "--aws-sigv4",
            "aws:amz:us-east-1:s3",
            "-u",
            $"{KeyId}:{Secret}",
            "-H",
            "x-amz-content-sha256: UNSIGNED-PAYLOAD",
        ];
        await Wait.UntilAsync(
            () => Task.FromResult(Interop.Run(enter[0], [.. enter[1..], .. put, $"{url}/{Bucket}"], mayFail: true)),
            response =>
                response.EndsWith(" 200", StringComparison.Ordinal)
                || response.EndsWith(" 409", StringComparison.Ordinal)
        );
        return url;
    }

    private async Task LaunchAsync(string[] before, string address)
    {
        string users = Path.Combine(directory, "users.json");
        await File.WriteAllTextAsync(
            users,
            $$"""{"identities": [{"name": "test", "actions": ["Admin"], "credentials": [{"accessKey": "{{KeyId}}", "secretKey": "{{Secret}}"}]}]}"""
        );
        string[] ports =
        [
            "master.port",
            "master.port.grpc",
            "volume.port",
            "volume.port.grpc",
            "filer.port",
            "filer.port.grpc",
            "s3.port.grpc",
        ];
        string[] command =
        [
            .. before,
            program,
            "server",
            "-s3",
            $"-ip={address}",
            $"-ip.bind={address}",
            $"-dir={directory}",
            $"-s3.config={users}",
            $"-s3.port={port}",
            "-s3.port.iceberg=0",
            "-master.telemetry=false",
            "-master.volumeSizeLimitMB=256",
            "-volume.max=100",
            "-volume.minFreeSpace=0",
            $"-filer.localSocket={directory}/filer.sock",
            $"-s3.localSocket={directory}/s3.sock",
            .. ports.Select(name => $"-{name}={FreePorts.Take()}"),
        ];
        process.Start(command[0], command[1..]);
    }

    public Task PutAsync(string key, string text) =>
        Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                ContentBody = text,
            }
        );

    /// <summary>The keys of all objects below a prefix, without it.</summary>
    public async Task<string[]> NamesAsync(string prefix) =>
        [
            .. ((await Client.ListObjectsV2Async(new() { BucketName = Bucket, Prefix = prefix + "/" })).S3Objects ?? [])
                .Select(one => one.Key[(prefix.Length + 1)..])
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>The uploads below a prefix that are neither completed nor aborted.</summary>
    public async Task<List<MultipartUpload>> UploadsAsync(string prefix) =>
        (await Client.ListMultipartUploadsAsync(Bucket, prefix + "/")).MultipartUploads ?? [];

    public void Dispose()
    {
        Client.Dispose();
        process.Dispose();
        Directory.Delete(directory, recursive: true);
    }

    private Task<string?> UntilWorksAsync(Func<Task> call) =>
        Wait.UntilAsync<string?>(
            async () =>
            {
                try
                {
                    await call();
                    return null;
                }
                catch (Exception exception)
                    when (exception is AmazonServiceException or HttpRequestException or IOException)
                {
                    return exception is AmazonS3Exception { ErrorCode: "BucketAlreadyOwnedByYou" }
                        ? null
                        : exception.Message;
                }
            },
            failure => failure is null,
            failure => $"{failure}\n{process.Tail()}"
        );
}
