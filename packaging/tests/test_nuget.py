"""The NuGet packages and the tool: opened, installed from a local feed, and run."""
import json
import os
import re
import shutil
import zipfile
from pathlib import Path
from xml.etree import ElementTree

from support import PACKAGING, REPOSITORY, Case, free_ports, node, run

LIBRARIES = ["Loom.AspNetCore", "Loom.Client", "Loom.Core", "Loom.EntityFrameworkCore", "Loom.Etcd", "Loom.Extensions", "Loom.Jobs", "Loom.Orleans", "Loom.Platform", "Loom.Raft", "Loom.S3", "Loom.Store", "Loom.Testing"]
RESTORED = os.environ.get("NUGET_PACKAGES") or Path.home() / ".nuget/packages"

# The build of the tests has run the formatter and the analyzers.
QUICK = os.environ | {"CI": "false", "RunAnalyzers": "false"}


def opened(feed, name, kind="nupkg"):
    (file,) = feed.glob(f"{name}.[0-9]*.{kind}")
    with zipfile.ZipFile(file) as archive:
        files = {entry: archive.read(entry) for entry in archive.namelist()}
    return files, ElementTree.fromstring(files[f"{name}.nuspec"]).find("{*}metadata")


def dependencies(feed, name):
    return {needed.get("id"): needed for needed in opened(feed, name)[1].iterfind(".//{*}dependency")}


class Packages(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.feed = cls.folder / "feed"
        run(PACKAGING / "nuget/build", cls.feed, env=QUICK, limit=1200)

    def write_project(self, project, sdk, kind, packages):
        """Its packages come from the feed, and what those need from the build's cache: no network."""
        version = opened(self.feed, "Loom.Store")[1].findtext("{*}version")
        references = "".join(f'<PackageReference Include="{name}" Version="{version}" />' for name in packages)
        (project / f"{project.name}.csproj").write_text(
            f"""<Project Sdk="{sdk}">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework><OutputType>{kind}</OutputType>
                <ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable><NuGetAudit>false</NuGetAudit>
                <RestoreSources>{self.feed}</RestoreSources><RestorePackagesPath>{self.folder}/restored</RestorePackagesPath>
                <RestoreFallbackFolders>{RESTORED}</RestoreFallbackFolders>
              </PropertyGroup>
              <ItemGroup>{references}</ItemGroup>
            </Project>"""
        )

    def test_each_package_has_its_own_readme_an_icon_tags_and_symbols(self):
        # The analyzer ships inside Loom.Core.
        projects = [one for one in REPOSITORY.glob("src/*/*.csproj") if one.stem != "Loom.Analyzers"]
        self.assertEqual(len(list(self.feed.glob("*.nupkg"))), len(projects))
        tags = set()
        for name in [*LIBRARIES, "loom"]:
            files, about = opened(self.feed, name)
            readme = files[about.findtext("{*}readme")].decode()
            self.assertEqual(readme.splitlines()[0], f"# {name}")
            self.assertNotRegex(readme, r"\]\((?!https:)", "a relative link leads nowhere on a feed's page")
            self.assertEqual(files[about.findtext("{*}icon")][:4], b"\x89PNG")
            self.assertEqual(about.findtext("{*}license"), "Apache-2.0")
            self.assertIn("Loom", about.findtext("{*}description"))
            self.assertRegex(about.find("{*}repository").get("commit"), "^[0-9a-f]{40}$")
            self.assertNotIn(about.findtext("{*}tags"), tags)
            tags.add(about.findtext("{*}tags"))
            symbols, _ = opened(self.feed, name, "snupkg")
            self.assertIn(f"{name}.pdb", map(os.path.basename, symbols))

    def test_each_package_has_the_version_of_the_node(self):
        version = re.match(r"loom ([^+\s]+)", run(node(), "version"))[1]
        for name in [*LIBRARIES, "loom"]:
            about = opened(self.feed, name)[1]
            self.assertEqual(about.findtext("{*}version"), version)
            for needed in about.iterfind(".//{*}dependency"):
                if needed.get("id") in LIBRARIES:
                    self.assertEqual(needed.get("version").strip("[]"), version)

    def test_each_library_holds_its_assembly_and_its_documentation(self):
        for name in LIBRARIES:
            files, _ = opened(self.feed, name)
            self.assertIn(f"lib/net11.0/{name}.dll", files)
            self.assertIn(f"lib/net11.0/{name}.xml", files)

    def test_users_do_not_compile_against_dotnext_or_faster(self):
        for name, hidden in ("Loom.Raft", "DotNext.Net.Cluster"), ("Loom.Jobs", "DotNext.Threading"), ("Loom.Store", "Microsoft.FASTER.Core"):
            parts = dependencies(self.feed, name)[hidden].get("include", "All").split(",")
            self.assertIn("Runtime", parts)
            self.assertNotIn("Compile", parts)

    def test_the_package_for_tests_needs_the_same_version_of_the_store_and_no_test_framework(self):
        version = opened(self.feed, "Loom.Testing")[1].findtext("{*}version")
        needed = dependencies(self.feed, "Loom.Testing")
        for name in "Loom.Raft", "Loom.Store":
            self.assertEqual(needed[name].get("version"), f"[{version}]")
        self.assertNotRegex(" ".join(needed), "(?i)nunit|xunit|mstest")

    def test_the_samples_of_the_readmes_compile_against_the_packages(self):
        project = self.folder / "samples"
        project.mkdir()
        for number, name in enumerate(LIBRARIES):
            (code,) = re.findall(r"(?s)```csharp\n(.*?)```", opened(self.feed, name)[0]["README.md"].decode())
            usings, body = code.split("\n\n", 1)
            (project / f"{name}.cs").write_text(f"{usings}\nclass Sample{number} {{ async Task Run() {{\n{body}}} }}")
        self.write_project(project, "Microsoft.NET.Sdk.Web", "Library", LIBRARIES)
        run("dotnet", "build", project, "-v", "q", env=QUICK)

    def test_the_package_of_jobs_brings_its_analyzer(self):
        project = self.folder / "workflow"
        project.mkdir()
        (project / "Flow.cs").write_text(
            """using Loom.Jobs;

            class Flow : IWorkflow<string>
            {
                public Task RunAsync(string payload, WorkflowContext job) => job.DelayAsync($"{DateTime.UtcNow}", TimeSpan.Zero);
            }"""
        )
        self.write_project(project, "Microsoft.NET.Sdk", "Library", ["Loom.Jobs"])
        self.assertIn("LOOMJOB001", run("dotnet", "build", project, "-v", "q", env=QUICK | {"RunAnalyzers": "true"}))

    def test_the_store_the_client_and_the_web_package_each_bring_the_analyzer(self):
        for name in "Loom.Store", "Loom.Client", "Loom.AspNetCore":
            project = self.folder / f"Uses{name}"
            project.mkdir()
            (project / "Shop.cs").write_text(
                """using Loom;

                record Item(string Name) { public int Count { get; init; } = 3; }

                class Shop(ILoomStore store)
                {
                    public Task Run() => store.CommitAsync(t => Array.ForEach(["a"], async key => await t.GetAsync<Item>(key)));
                }"""
            )
            # As warnings, the errors do not fail the build.
            (project / ".editorconfig").write_text("[*.cs]\ndotnet_diagnostic.LOOMTXN001.severity = warning\ndotnet_diagnostic.LOOMMAP001.severity = warning\n")
            self.write_project(project, "Microsoft.NET.Sdk", "Library", [name])
            output = run("dotnet", "build", project, "-v", "q", env=QUICK | {"RunAnalyzers": "true"})
            self.assertIn("LOOMTXN001", output)
            self.assertIn("LOOMMAP001", output)

    def test_a_reader_of_all_pages_gets_the_analyzer_in_each_project(self):
        """The feed is that of packaging/nuget/build, which runs the pages' first command with the settings of a release."""
        pack = "dotnet pack ../loom/packaging/nuget/packages.slnf -c Release -o ../loom/artifacts/packages"
        reader = self.folder / "reader"
        (reader / "loom/artifacts").mkdir(parents=True)
        (reader / "loom/artifacts/packages").symlink_to(self.feed)
        env = QUICK | {"RunAnalyzers": "true", "NUGET_PACKAGES": str(reader / "cache"), "RestoreFallbackFolders": str(RESTORED)}
        for name, pages in ("First", ["README.md"]), ("Second", ["docs/embed/add-the-package.md", "docs/embed/testing.md"]):
            blocks = [block for page in pages for block in re.findall(r"(?s)```sh\n(.*?)```", (REPOSITORY / page).read_text())]
            script = "".join(block for block in blocks if pack in block or "dotnet add package" in block)
            self.assertIn(pack, script)
            project = reader / name
            run("dotnet", "new", "classlib", "-o", project, "--no-restore", env=env)
            run("bash", "-e", "-c", script.replace(pack, ""), cwd=project, env=env)
            (project / "Shop.cs").write_text(
                """using Loom;

                class Shop(ILoomStore store)
                {
                    public Task Run(List<string> payers) => store.CommitAsync(t => payers.ForEach(async p => await t.GetAsync<int>(p)));
                }"""
            )
            self.assertIn("error LOOMTXN001", run("dotnet", "build", "-v", "q", cwd=project, env=env, expect=1))

    def test_only_the_core_has_the_analyzer_and_no_package_excludes_it(self):
        for name in LIBRARIES:
            self.assertEqual("analyzers/dotnet/cs/Loom.Analyzers.dll" in opened(self.feed, name)[0], name == "Loom.Core")
            for other, needed in dependencies(self.feed, name).items():
                if other in LIBRARIES:
                    self.assertNotIn("Analyzers", needed.get("exclude", ""))
                    self.assertRegex(needed.get("include", "All"), "All|Analyzers")

    def test_the_analyzers_of_messagepack_reach_only_a_project_that_refers_to_it(self):
        project = self.folder / "analyzed"
        project.mkdir()
        self.write_project(project, "Microsoft.NET.Sdk", "Library", ["Loom.Store"])

        def packages_with_analyzers():
            items = json.loads(run("dotnet", "build", project, "-t:Build", "-getItem:Analyzer", env=QUICK))["Items"]
            return {analyzer.get("NuGetPackageId") for analyzer in items["Analyzer"]}

        found = packages_with_analyzers()
        self.assertIn("Loom.Core", found)
        self.assertNotIn("MessagePack", found)
        self.assertNotIn("SerializerFoundation", found)

        version = dependencies(self.feed, "Loom.Core")["MessagePack"].get("version")
        run("dotnet", "add", project, "package", "MessagePack", "--version", version, "--no-restore", env=QUICK)
        self.assertIn("MessagePack", packages_with_analyzers())

    def test_a_program_that_refers_to_the_store_alone_runs(self):
        project = self.folder / "program"
        project.mkdir()
        (project / "Program.cs").write_text(
            """using Loom;

            await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = "data" });
            await using LockHandle hold = await new LoomLock(store, "jobs").AcquireAsync();
            Console.WriteLine("written at " + await hold.Fenced.PutAsync("a"u8.ToArray(), "1"u8.ToArray()));"""
        )
        self.write_project(project, "Microsoft.NET.Sdk", "Exe", ["Loom.Store"])
        self.assertIn("written at 3", run("dotnet", "run", cwd=project, env=QUICK))

    def test_a_program_with_the_client_gets_the_libraries_of_jobs_only_with_that_package(self):
        of_jobs = {"Loom.Jobs.dll", "Cronos.dll", "DotNext.dll", "DotNext.Threading.dll"}
        for name, packages, expected in ("plain", ["Loom.Client"], set()), ("worker", ["Loom.Client", "Loom.Jobs"], of_jobs):
            project = self.folder / name
            project.mkdir()
            (project / "Program.cs").write_text("Console.WriteLine(typeof(Loom.LoomClient));")
            self.write_project(project, "Microsoft.NET.Sdk", "Exe", packages)
            run("dotnet", "build", project, "-v", "q", "-o", project / "out", env=QUICK)
            shipped = {file.name for file in (project / "out").iterdir()}
            self.assertIn("Loom.Client.dll", shipped)
            self.assertEqual(shipped & of_jobs, expected)

    def test_no_common_type_changes_in_a_native_program(self):
        """The package's own setting keeps the fields visible. A program that turns it off is told what to set."""
        project = self.folder / "native"
        project.mkdir()
        shutil.copy(REPOSITORY / "tests/Loom.Core.Tests/Values/CommonTypes.cs", project)
        shutil.copy(PACKAGING / "tests/NativeValues.cs", project)
        shutil.copy(PACKAGING / "tests/NativeChanges.cs", project)
        shutil.copy(PACKAGING / "tests/NativeQueries.cs", project)
        self.write_project(project, "Microsoft.NET.Sdk", "Exe", ["Loom.Client"])
        noda = re.search(r'"NodaTime" Version="(.*?)"', (REPOSITORY / "Directory.Packages.props").read_text())[1]
        (project / "Directory.Build.props").write_text(
            f"""<Project>
              <PropertyGroup><PublishAot>true</PublishAot><InvariantGlobalization>true</InvariantGlobalization></PropertyGroup>
              <ItemGroup><PackageReference Include="NodaTime" Version="{noda}" /></ItemGroup>
            </Project>"""
        )
        publish = ["dotnet", "publish", project, "-r", "linux-x64", "-v", "q", "-o", project / "out"]
        self.assertNotIn("warning IL", run(*publish, env=QUICK))
        client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        urls = ["--listen-client-urls", client, "--initial-cluster", f"default={peer}"]
        self.wait_for(self.start(node(), "serve", *urls, cwd=project / "out"), "loom: ready")
        said = run(project / "out/native", client)
        self.assertIn("0 unexpected", said)
        self.assertIn("changes of a class: 0 wrong", said)
        self.assertIn("queries: 0 wrong", said)
        self.assertIn('{"Name":"mate","Price":2,"Tags":["hot"],"Day":1,"Stock":3}', said)
        self.assertIn('Renamed.Title, put [property: JsonPropertyName("Name")]', said)
        run(*publish, "-p:IlcTrimMetadata=true", env=QUICK)
        self.assertIn("Add <IlcTrimMetadata>false</IlcTrimMetadata>", run(project / "out/native", expect=1))

    def test_the_tool_installs_and_serves(self):
        files, _ = opened(self.feed, "loom")
        self.assertIn("tools/net11.0/any/loom.dll", files, "one package for all systems")
        tools = self.folder / "tools"
        own_cache = os.environ | {"NUGET_PACKAGES": str(self.folder / "cache")}
        run("dotnet", "tool", "install", "loom", "--prerelease", "--tool-path", tools, "--source", self.feed, cwd=self.folder, env=own_cache)
        client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        urls = ["--listen-client-urls", client, "--initial-cluster", f"default={peer}"]
        self.wait_for(self.start(tools / "loom", "serve", *urls, cwd=self.folder), "loom: ready")
        loom = [tools / "loom", "--endpoints", client, "--timeout", "2m"]
        run(*loom, "put", "greeting", "hello")
        self.assertIn("hello", run(*loom, "get", "greeting"))

    def test_a_tag_gives_the_version_and_a_remote_links_the_symbols_to_the_sources(self):
        """Packs the last commit, in a clone whose remote is never called."""
        clone, remote = self.folder / "clone", "github.com/OWNER/REPOSITORY"
        commit = run("git", "-C", REPOSITORY, "rev-parse", "HEAD").strip()
        run("git", "clone", "-q", REPOSITORY, clone)
        run("git", "-C", clone, "remote", "set-url", "origin", f"https://{remote}.git")
        run("git", "-C", clone, "tag", "v99.1.2")
        run("dotnet", "pack", "src/Loom.Raft", "-o", "feed", "-p:ContinuousIntegrationBuild=true", cwd=clone, env=QUICK)
        _, about = opened(clone / "feed", "Loom.Raft")
        self.assertEqual(about.findtext("{*}version"), "99.1.2")
        self.assertEqual(about.find("{*}repository").get("url"), f"https://{remote}.git")
        symbols, _ = opened(clone / "feed", "Loom.Raft", "snupkg")
        link = f'{{"/_/*":"https://raw.githubusercontent.com/OWNER/REPOSITORY/{commit}/*"}}'
        self.assertTrue(link.encode() in symbols["lib/net11.0/Loom.Raft.pdb"], f"the symbols lack {link}")
