using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using Loom.Store.Model;

namespace Loom.S3;

/// <summary>
/// Backups as objects below a prefix of an S3-compatible bucket, for <see cref="LoomOptions.BackupStorage"/> and
/// <see cref="LoomBackup"/>. An upload holds 16 MiB in memory. A backup has at most 156 GiB. Thread-safe.
/// </summary>
public sealed class LoomS3Storage : LoomBackupStorage
{
    private readonly S3Connection connection;
    private readonly string prefix;

    /// <summary>Checks the URL, and calls no server. The bucket must exist when the first backup is due.</summary>
    /// <param name="url">
    /// <c>s3://BUCKET/PREFIX</c>, with optional parameters: <c>?endpoint=https://HOST:PORT&amp;region=NAME</c>.
    /// <c>path-style</c> is true by default if there is an endpoint. <c>timeout</c> limits each request, 2m by default.
    /// </param>
    /// <param name="client">
    /// A client of the application, which stays its owner. It has its own endpoint, region and credentials.
    /// Null: the AWS SDK finds the credentials in the environment, a profile, a web identity, or the machine's role.
    /// </param>
    /// <exception cref="FormatException">The URL has another form, or holds credentials. The message does not quote it.</exception>
    public LoomS3Storage(string url, IAmazonS3? client = null)
        : this(S3Url.Parse(url ?? throw new ArgumentNullException(nameof(url))), client) { }

    private LoomS3Storage(S3Url url, IAmazonS3? client)
    {
        if (client is not null && (url.Endpoint ?? url.Region ?? (object?)url.PathStyle) is not null)
        {
            throw new FormatException("The client decides endpoint, region and path style: leave them out of the URL.");
        }

        connection = new S3Connection(url, client);
        prefix = url.Key.Length == 0 || url.Key.EndsWith('/') ? url.Key : url.Key + "/";
    }

    /// <inheritdoc/>
    public override string Location => PathOf("");

    private string Bucket => connection.Url.Bucket;

    /// <summary>Splits the URL of one object. The name is empty if the URL ends with its bucket or with a slash.</summary>
    /// <exception cref="FormatException">It is no such URL.</exception>
    internal static (LoomS3Storage Storage, string Name) OfObject(string text)
    {
        S3Url url = S3Url.Parse(text);
        int name = url.Key.LastIndexOf('/') + 1;
        return (new LoomS3Storage(url with { Key = url.Key[..name] }, null), url.Key[name..]);
    }

    internal string KeyOf(string name) => prefix + name;

    internal override string PathOf(string name) => (connection.Url with { Key = KeyOf(name) }).ToString();

    internal override List<StoredFile> List(CancellationToken cancellationToken)
    {
        List<StoredFile> files = [];
        ListObjectsV2Request request = new()
        {
            BucketName = Bucket,
            Prefix = prefix,
            Delimiter = "/",
        };
        while (true)
        {
            ListObjectsV2Response page = connection.Call(
                "list the objects",
                (s3, token) => s3.ListObjectsV2Async(request, token),
                cancellationToken
            );
            files.AddRange(
                from one in page.S3Objects ?? []
                // An archived object cannot be read. The rule that has moved it also decides on its end.
                where
                    IsInside(one.Key)
                    && one.StorageClass != S3StorageClass.Glacier
                    && one.StorageClass != S3StorageClass.DeepArchive
                select new StoredFile(
                    one.Key[prefix.Length..],
                    one.Size ?? 0,
                    (one.LastModified ?? DateTime.UnixEpoch).ToUniversalTime()
                )
            );
            if (page.IsTruncated != true)
            {
                return files;
            }

            request.ContinuationToken = Advanced(request.ContinuationToken, page.NextContinuationToken);
        }
    }

    internal override List<string> ListParts(CancellationToken cancellationToken) =>
        [
            .. List(cancellationToken)
                .Select(file => file.Name)
                .Where(IsPart)
                .Concat(Uploads(cancellationToken).Select(upload => upload.Key[prefix.Length..]))
                .Select(name => IsPart(name) ? name[..^BackupPart.Suffix.Length] : name)
                .Distinct(StringComparer.Ordinal),
        ];

    internal override long LengthOf(string name, CancellationToken cancellationToken) =>
        Head(name, cancellationToken).ContentLength;

    internal GetObjectMetadataResponse Head(string name, CancellationToken cancellationToken) =>
        connection.Call(
            $"look at {KeyOf(name)}",
            (s3, token) => s3.GetObjectMetadataAsync(Bucket, KeyOf(name), token),
            cancellationToken
        );

    internal override Stream OpenRead(string name, int? limit, CancellationToken cancellationToken) =>
        new S3Download(
            connection,
            new GetObjectRequest
            {
                BucketName = Bucket,
                Key = KeyOf(name),
                ByteRange = limit is int bytes ? new ByteRange(0, bytes - 1) : null,
            },
            cancellationToken
        );

    internal override BackupPart BeginPart(
        string name,
        bool overwrite,
        long expectedBytes,
        CancellationToken cancellationToken
    )
    {
        RequireFree(name, overwrite, cancellationToken);
        AbortUploads(name, cancellationToken);
        return new S3Part(this, connection, name, overwrite, cancellationToken);
    }

    internal override void RemovePart(string name, CancellationToken cancellationToken)
    {
        AbortUploads(name, cancellationToken);
        Delete(name + BackupPart.Suffix, cancellationToken);
    }

    internal override void Delete(string name, CancellationToken cancellationToken) =>
        connection.Call(
            $"delete {KeyOf(name)}",
            (s3, token) => s3.DeleteObjectAsync(Bucket, KeyOf(name), token),
            cancellationToken
        );

    internal void RequireFree(string name, bool overwrite, CancellationToken cancellationToken)
    {
        if (overwrite)
        {
            return;
        }

        try
        {
            _ = LengthOf(name, cancellationToken);
        }
        catch (FileNotFoundException)
        {
            return;
        }

        throw NodeErrors.TargetExists(PathOf(name));
    }

    private static bool IsPart(string name) => name.EndsWith(BackupPart.Suffix, StringComparison.Ordinal);

    private static string Advanced(string? before, string? next) =>
        string.IsNullOrEmpty(next) || next == before
            ? throw new S3Exception("The storage could not list: the server gives no next page. Check the server.")
            : next;

    private static async Task<ListMultipartUploadsResponse> ListUploadsAsync(
        IAmazonS3 s3,
        ListMultipartUploadsRequest request,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await s3.ListMultipartUploadsAsync(request, cancellationToken).ConfigureAwait(false);
        }
        catch (AmazonS3Exception refusal)
            when (refusal is { StatusCode: HttpStatusCode.NotFound, ErrorCode: not "NoSuchBucket" })
        {
            // Some servers say so for a bucket without uploads.
            return new ListMultipartUploadsResponse();
        }
    }

    /// <summary>Directly below the prefix. Not every server heeds the delimiter.</summary>
    private bool IsInside(string key) =>
        key.Length > prefix.Length
        && key.StartsWith(prefix, StringComparison.Ordinal)
        && key.IndexOf('/', prefix.Length) < 0;

    private void AbortUploads(string name, CancellationToken cancellationToken)
    {
        foreach (MultipartUpload upload in Uploads(cancellationToken))
        {
            if (upload.Key == KeyOf(name) || upload.Key == KeyOf(name + BackupPart.Suffix))
            {
                S3Upload.Abort(connection, upload.Key, upload.UploadId, cancellationToken);
            }
        }
    }

    private List<MultipartUpload> Uploads(CancellationToken cancellationToken)
    {
        List<MultipartUpload> uploads = [];
        ListMultipartUploadsRequest request = new() { BucketName = Bucket, Prefix = prefix };
        while (true)
        {
            ListMultipartUploadsResponse page = connection.Call(
                "list the uploads",
                (s3, token) => ListUploadsAsync(s3, request, token),
                cancellationToken
            );
            uploads.AddRange((page.MultipartUploads ?? []).Where(upload => IsInside(upload.Key)));
            if (page.IsTruncated != true)
            {
                return uploads;
            }

            request.UploadIdMarker = Advanced(request.UploadIdMarker, page.NextUploadIdMarker);
            request.KeyMarker = page.NextKeyMarker;
        }
    }
}
