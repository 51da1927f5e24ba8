using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using Amazon.S3;
using Amazon.S3.Model;

namespace Loom.S3;

/// <summary>
/// Keeps backups as objects below a prefix of an S3-compatible bucket. Assign an instance to
/// <see cref="LoomOptions.BackupStorage"/> for continuous backups, or pass it to the methods of
/// <see cref="LoomBackup"/>.
/// </summary>
/// <remarks>
/// An upload holds 16 MiB in memory, and a backup can have at most 156 GiB. This class is thread-safe.
/// </remarks>
/// <example>
/// <code>
/// // using Loom.S3;
/// options.BackupStorage = new LoomS3Storage("s3://backups/prod");
/// </code>
/// </example>
public sealed class LoomS3Storage : LoomBackupStorage
{
    private readonly S3Connection connection;
    private readonly string prefix;

    // The temporary objects that this instance has written and not yet deleted. Reads and the copy ask for exactly
    // these bytes, so that an untested object of another process never gets the final name.
    private readonly ConcurrentDictionary<string, WrittenObject> written = new(StringComparer.Ordinal);

    /// <summary>
    /// Creates a storage for a bucket and a prefix, without calling the server. The bucket must exist when the first
    /// backup is due.
    /// </summary>
    /// <param name="url"><c>s3://BUCKET/PREFIX</c>, with optional parameters:
    /// <c>?endpoint=https://HOST:PORT&amp;region=NAME</c>. <c>path-style</c> is true by default if there is an
    /// endpoint. <c>timeout</c> limits each request, 2m by default.</param>
    /// <param name="client">A client of the application, which stays its owner. It has its own endpoint, region and
    /// credentials. If it is null, the AWS SDK finds the credentials in the environment, a profile, a web identity, or
    /// the machine's role.</param>
    /// <exception cref="FormatException">The URL has another form, or holds credentials. The message does not quote
    /// it.</exception>
    public LoomS3Storage(string url, IAmazonS3? client = null)
        : this(S3Url.Parse(url ?? throw new ArgumentNullException(nameof(url))), client) { }

    private LoomS3Storage(S3Url url, IAmazonS3? client)
        : base((url with { Key = PrefixOf(url) }).ToString())
    {
        if (client is not null && (url.Endpoint ?? url.Region ?? (object?)url.PathStyle) is not null)
        {
            throw new FormatException("The client decides endpoint, region and path style: leave them out of the URL.");
        }

        connection = new S3Connection(url, client);
        prefix = PrefixOf(url);

        // Each request has the timeout of the URL, and one call here may need thousands of requests.
        Timeout = System.Threading.Timeout.InfiniteTimeSpan;
    }

    private string Bucket => connection.Url.Bucket;

    /// <summary>
    /// Splits the URL of one object into a storage for its prefix and the object's name. The name is empty if the URL
    /// ends with its bucket or with a slash.
    /// </summary>
    /// <exception cref="FormatException">The text is not a valid S3 URL.</exception>
    internal static (LoomS3Storage Storage, string Name) OfObject(string text)
    {
        S3Url url = S3Url.Parse(text);
        int name = url.Key.LastIndexOf('/') + 1;
        return (new LoomS3Storage(url with { Key = url.Key[..name] }, null), url.Key[name..]);
    }

    /// <summary>
    /// Returns the storage and the name of the object at a URL. If there is no such object, the URL is the prefix of an
    /// archive, and the name is empty.
    /// </summary>
    internal static async Task<(LoomBackupStorage Storage, string Name)> LocateAsync(
        string url,
        CancellationToken token
    )
    {
        (LoomS3Storage storage, string name) = OfObject(url);
        try
        {
            // Some servers show a prefix as an empty object.
            bool isObject = name.Length > 0 && await storage.GetSizeAsync(name, token).ConfigureAwait(false) > 0;
            return isObject ? (storage, name) : (new LoomS3Storage(url), "");
        }
        catch (FileNotFoundException)
        {
            return (new LoomS3Storage(url), "");
        }
    }

    /// <inheritdoc/>
    public override async IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        ListObjectsV2Request request = new()
        {
            BucketName = Bucket,
            Prefix = prefix,
            Delimiter = "/",
        };
        while (true)
        {
            ListObjectsV2Response page = await connection
                .CallAsync("list the objects", (s3, token) => s3.ListObjectsV2Async(request, token), cancellationToken)
                .ConfigureAwait(false);
            foreach (S3Object one in page.S3Objects ?? [])
            {
                // Skip archived objects, which cannot be read. The lifecycle rule that archived them also decides when
                // they are deleted.
                if (
                    IsInside(one.Key)
                    && one.StorageClass != S3StorageClass.Glacier
                    && one.StorageClass != S3StorageClass.DeepArchive
                )
                {
                    yield return new LoomBackupStorageEntry
                    {
                        Name = one.Key[prefix.Length..],
                        SizeBytes = one.Size ?? 0,
                        LastModified = (one.LastModified ?? DateTime.UnixEpoch).ToUniversalTime(),
                    };
                }
            }

            if (page.IsTruncated != true)
            {
                yield break;
            }

            request.ContinuationToken = Advanced(request.ContinuationToken, page.NextContinuationToken);
        }
    }

    /// <inheritdoc/>
    public override async IAsyncEnumerable<string> ListUnfinishedUploadsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (MultipartUpload upload in await GetUploadsAsync(cancellationToken).ConfigureAwait(false))
        {
            yield return TemporaryNameOf(upload);
        }
    }

    /// <inheritdoc/>
    public override async Task<long> GetSizeAsync(string name, CancellationToken cancellationToken) =>
        (await HeadAsync(name, cancellationToken).ConfigureAwait(false)).ContentLength;

    /// <inheritdoc/>
    public override Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken) =>
        DownloadAsync(name, range: null, cancellationToken);

    /// <inheritdoc/>
    public override Task<Stream> OpenHeaderAsync(string name, int length, CancellationToken cancellationToken) =>
        DownloadAsync(name, new ByteRange(0, length - 1), cancellationToken);

    /// <inheritdoc/>
    public override async Task WriteAsync(string name, Stream content, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(content);
        await AbortUploadsAsync(name, cancellationToken).ConfigureAwait(false);
        S3Upload upload = await S3Upload.BeginAsync(connection, KeyOf(name), cancellationToken).ConfigureAwait(false);
        string hash = await upload.SendAsync(content).ConfigureAwait(false);
        string tag = await upload.CompleteAsync().ConfigureAwait(false);
        written[name] = new WrittenObject(tag, hash);
    }

    /// <inheritdoc/>
    public override Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        S3Upload.PutAsync(connection, KeyOf(name), content, cancellationToken);

    /// <inheritdoc/>
    /// <remarks>An object cannot be renamed, so the server copies the object. This instance must have written the
    /// temporary object.</remarks>
    public override async Task PublishAsync(
        string temporaryName,
        string name,
        bool overwrite,
        CancellationToken cancellationToken
    )
    {
        string source = KeyOf(temporaryName);
        if (!written.TryGetValue(temporaryName, out WrittenObject? tested))
        {
            throw new InvalidOperationException($"{source} was not written by this instance of LoomS3Storage.");
        }

        long length = await GetSizeAsync(temporaryName, cancellationToken).ConfigureAwait(false);
        S3Upload copy = await S3Upload.BeginAsync(connection, KeyOf(name), cancellationToken).ConfigureAwait(false);
        if (!await copy.TryCopyAsync(source, length).ConfigureAwait(false))
        {
            await copy.AbortAsync().ConfigureAwait(false);
            copy = await RelayAsync(temporaryName, tested, name, cancellationToken).ConfigureAwait(false);
        }

        // A condition on the copy would be simpler, but SeaweedFS 4.18 refuses it for the object of a multipart upload.
        GetObjectMetadataResponse current = await HeadAsync(temporaryName, cancellationToken).ConfigureAwait(false);
        if (current.ETag.Trim('"') != tested.Tag.Trim('"'))
        {
            throw new S3Exception(
                $"Another program has replaced {source} after its test. Save one backup of a name at a time."
            );
        }

        if (!overwrite)
        {
            await RequireFreeAsync(name, cancellationToken).ConfigureAwait(false);
        }

        _ = await copy.CompleteAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    /// <remarks>For a temporary name, it also aborts the multipart uploads that writing or publishing it has
    /// left.</remarks>
    public override async Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(name);
        _ = written.TryRemove(name, out _);
        if (IsTemporary(name))
        {
            await AbortUploadsAsync(name, cancellationToken).ConfigureAwait(false);
        }

        _ = await connection
            .CallAsync(
                $"delete {KeyOf(name)}",
                (s3, token) => s3.DeleteObjectAsync(Bucket, KeyOf(name), token),
                cancellationToken
            )
            .ConfigureAwait(false);
    }

    private static string PrefixOf(S3Url url) => url.Key.Length == 0 || url.Key.EndsWith('/') ? url.Key : url.Key + "/";

    private static bool IsTemporary(string name) => name.EndsWith(TemporarySuffix, StringComparison.Ordinal);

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
            // Some servers respond with 404 for a bucket without uploads.
            return new ListMultipartUploadsResponse();
        }
    }

    /// <summary>
    /// Returns whether a key lies directly below the prefix. Listings need this check, because some servers ignore the
    /// delimiter.
    /// </summary>
    private bool IsInside(string key) =>
        key.Length > prefix.Length
        && key.StartsWith(prefix, StringComparison.Ordinal)
        && key.IndexOf('/', prefix.Length) < 0;

    private string KeyOf(string name) => prefix + name;

    /// <summary>
    /// Returns the temporary name of the backup that an unfinished multipart upload belongs to. Saving NAME takes two
    /// uploads, one of NAME.part and one for the copy to NAME, and both belong to NAME.part.
    /// </summary>
    private string TemporaryNameOf(MultipartUpload upload)
    {
        string name = upload.Key[prefix.Length..];
        return IsTemporary(name) ? name : name + TemporarySuffix;
    }

    private Task<GetObjectMetadataResponse> HeadAsync(string name, CancellationToken cancellationToken) =>
        connection.CallAsync(
            $"look at {KeyOf(name)}",
            (s3, token) => s3.GetObjectMetadataAsync(Bucket, KeyOf(name), token),
            cancellationToken
        );

    private Task<Stream> DownloadAsync(string name, ByteRange? range, CancellationToken cancellationToken)
    {
        GetObjectRequest request = new()
        {
            BucketName = Bucket,
            Key = KeyOf(name),
            ByteRange = range,
            EtagToMatch = written.GetValueOrDefault(name)?.Tag,
        };
        return S3Download.OpenAsync(connection, request, cancellationToken);
    }

    /// <summary>
    /// Copies a verified backup from its temporary name to its final name by downloading and uploading it again, for a
    /// server that cannot copy objects, such as rclone.
    /// </summary>
    /// <returns>The upload of <paramref name="name"/>, which is not completed yet.</returns>
    private async Task<S3Upload> RelayAsync(
        string temporaryName,
        WrittenObject tested,
        string name,
        CancellationToken cancellationToken
    )
    {
        S3Upload upload = await S3Upload.BeginAsync(connection, KeyOf(name), cancellationToken).ConfigureAwait(false);
        Stream content = await OpenReadAsync(temporaryName, cancellationToken).ConfigureAwait(false);
        await using (content.ConfigureAwait(false))
        {
            string hash = await upload.SendAsync(content).ConfigureAwait(false);
            return hash == tested.Hash
                ? upload
                : throw new S3Exception(
                    $"{KeyOf(temporaryName)} has changed after its test. Check the server and the network."
                );
        }
    }

    /// <summary>
    /// Throws TargetExists if an S3 object has this name. Loom has checked the name before it copied the backup from
    /// its temporary name, but that copy can take minutes.
    /// </summary>
    private async Task RequireFreeAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            _ = await HeadAsync(name, cancellationToken).ConfigureAwait(false);
        }
        catch (FileNotFoundException)
        {
            return;
        }

        throw new LoomException(
            LoomErrorCode.TargetExists,
            $"{connection.Url with { Key = KeyOf(name) }} exists already. Nothing was changed. Choose another name, or move it away."
        );
    }

    private async Task AbortUploadsAsync(string temporaryName, CancellationToken cancellationToken)
    {
        foreach (MultipartUpload upload in await GetUploadsAsync(cancellationToken).ConfigureAwait(false))
        {
            if (TemporaryNameOf(upload) == temporaryName)
            {
                await S3Upload
                    .AbortAsync(connection, upload.Key, upload.UploadId, cancellationToken)
                    .ConfigureAwait(false);
            }
        }
    }

    private async Task<List<MultipartUpload>> GetUploadsAsync(CancellationToken cancellationToken)
    {
        List<MultipartUpload> uploads = [];
        ListMultipartUploadsRequest request = new() { BucketName = Bucket, Prefix = prefix };
        while (true)
        {
            ListMultipartUploadsResponse page = await connection
                .CallAsync("list the uploads", (s3, token) => ListUploadsAsync(s3, request, token), cancellationToken)
                .ConfigureAwait(false);
            uploads.AddRange((page.MultipartUploads ?? []).Where(upload => IsInside(upload.Key)));
            if (page.IsTruncated != true)
            {
                return uploads;
            }

            request.UploadIdMarker = Advanced(request.UploadIdMarker, page.NextUploadIdMarker);
            request.KeyMarker = page.NextKeyMarker;
        }
    }

    /// <summary>Identifies the exact content of a temporary object that this instance has written.</summary>
    /// <param name="Tag">The ETag that the server gave the object.</param>
    /// <param name="Hash">The SHA-256 of the bytes that were sent.</param>
    private sealed record WrittenObject(string Tag, string Hash);
}
