using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using static Loom.Server.Certificates.CertificateFiles;

namespace Loom.Server.Certificates;

/// <summary>
/// Replaces both CAs and all keys of an <see cref="AuthorityFolder"/> in three steps. Machines with the files of one step
/// work with those that have the files of the step before. Each step may be repeated, also after a crash.
/// </summary>
/// <remarks>A new CA waits in ca.next.crt and ca.next.key, until every holder has a certificate of it.</remarks>
internal sealed class AuthorityRotation(string path)
{
    private static readonly string[] Authorities = [Ca, PeerCa];

    /// <summary>A new CA waits, and has not signed for all holders.</summary>
    public bool IsPending => Authorities.Any(Waits);

    /// <summary>The first step is complete.</summary>
    public bool IsTrusted => IsPending && Authorities.Where(Waits).All(ca => Read(ca).Contains(Read(Next(ca))[0]));

    /// <summary>Makes new CAs, and adds them to every CA file.</summary>
    public void Trust(TimeSpan validity)
    {
        foreach (string ca in Authorities.Where(ca => !Waits(ca)))
        {
            // A name of its own, because some clients find an issuer by its name alone.
            string name = $"Loom CA{(ca == PeerCa ? " of members" : "")} {RandomNumberGenerator.GetHexString(8)}";
            using Issuer issuer = Issuer.New(name, validity + AuthorityFolder.AuthorityMargin);
            PairFiles.Replace(issuer.Pair, Certificate(path, Next(ca)), Key(path, Next(ca)));
        }

        Array.ForEach(Authorities, ca => Write(ca, [.. Read(ca), .. Read(Next(ca))]));
        using AuthorityFolder folder = new(path);
        folder.CopyAuthorities();
    }

    /// <summary>The new CAs sign from now on, and every holder gets new keys.</summary>
    public void Issue(TimeSpan validity)
    {
        string[] waiting = [.. Authorities.Where(Waits)];
        foreach (string ca in waiting)
        {
            // The first certificate of the file is the one that signs.
            string all = string.Concat(Read(Next(ca)).Union(Read(ca), StringComparer.Ordinal));
            PairFiles.Replace(new(all, File.ReadAllText(Key(path, Next(ca)))), Certificate(path, ca), Key(path, ca));
        }

        using AuthorityFolder folder = new(path);
        folder.CopyAuthorities();
        folder.Reissue(validity);
        foreach (string ca in waiting)
        {
            File.Delete(Certificate(path, Next(ca)));
            File.Delete(Key(path, Next(ca)));
        }
    }

    /// <summary>Takes all CAs but the signing ones out of every CA file. False: the folder had no other.</summary>
    public bool Revoke()
    {
        bool any = Authorities.Any(ca => Read(ca).Length > 1);
        Array.ForEach(Authorities, ca => Write(ca, Read(ca)[..1]));
        using AuthorityFolder folder = new(path);
        folder.CopyAuthorities();
        return any;
    }

    private static string Next(string ca) => ca + ".next";

    private bool Waits(string ca) => File.Exists(Certificate(path, Next(ca)));

    private string[] Read(string name)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPemFile(Certificate(path, name));
        return all.Count > 0
            ? [.. all.Select(one => one.ExportCertificatePem() + "\n")]
            : throw new CryptographicException($"{Certificate(path, name)} holds no certificate.");
    }

    private void Write(string ca, string[] certificates) =>
        PairFiles.Replace(Certificate(path, ca), string.Concat(certificates.Distinct(StringComparer.Ordinal)));
}
